import * as z from "zod";
import type { Drills, DrillScenario } from "@triarch/console-model";
import { allDrills, readDrills, renderDrillPage } from "@triarch/drill";
import type { DrillObject } from "@triarch/cluster-api";
import { problemOf } from "../cluster/problem.ts";
import { none, text } from "../cluster/schemas.ts";
import type { TopicTable } from "./topic.ts";

export const drillTopics: TopicTable<"drills" | "drillRun" | "drillReport"> = {
  drills: {
    params: none,
    intervalMs: 3_000,
    open: (_params, { cluster: { connection } }) => {
      // A drill often takes the API away for a moment. The history stays meanwhile.
      let objects: readonly DrillObject[] = [];
      return async (): Promise<Drills> => {
        try {
          objects = await readDrills({ connect: () => connection.connect() });
          return { scenarios: scenariosOf(objects) };
        } catch (error) {
          return { scenarios: scenariosOf(objects), historyProblem: problemOf(error) };
        }
      };
    },
  },
  drillRun: {
    params: none,
    intervalMs: 400,
    open:
      (_params, { drills }) =>
      async () =>
        drills.current() ?? null,
  },
  drillReport: {
    params: z.object({ job: text }),
    open:
      ({ job }, { drills }) =>
      async () => {
        const report = drills.reportOf(job);
        return { html: renderDrillPage([report]), json: JSON.stringify(report, undefined, 2) };
      },
  },
};

function scenariosOf(objects: readonly DrillObject[]): readonly DrillScenario[] {
  const plans = objects
    .filter(({ metadata }) => !allDrills.some(({ name }) => name === metadata.name))
    .map(({ metadata: { name } }) => ({ name, description: "a plan from a file", needs: [], canRun: false }));
  const builtIn = allDrills.map(({ name, description, needs }) => ({ name, description, needs, canRun: true }));
  return [...builtIn, ...plans].map((scenario) => {
    const { spec, status } = objects.find(({ metadata }) => metadata.name === scenario.name) ?? {};
    const history = (status?.history ?? []).map(({ startedAt, result, message, figures }) => ({
      atMs: Date.parse(startedAt),
      result,
      message,
      longestGapMs: figures?.["longestGapMs"] ?? null,
      timeToLeaderMs: figures?.["timeToLeaderMs"] ?? null,
    }));
    return { ...scenario, schedule: spec?.schedule, history };
  });
}
