// Replays every scenario recorded from a real kube-controller-manager. RECORDED_DIR selects another recording, and
// SCENARIO is a regular expression that selects scenarios while debugging.
import t from "tap";
import { recordedLines } from "@triarch/test-support";
import { cleanUp, play, type Scenario } from "./replay.ts";
import type { VirtualCluster } from "./virtual-cluster.ts";

const selected = new RegExp(process.env["SCENARIO"] ?? "");
/** The recorded API server dropped a StatefulSet's maxUnavailable and ours keeps it, so the replay does not send it. */
const asStored = (key: string, value: unknown): unknown => (key === "maxUnavailable" ? undefined : value);
const recorded = recordedLines("controllers.jsonl")
  .map((line) => JSON.parse(line, line.includes('"sts-maxunavailable"') ? asStored : undefined) as Scenario)
  .filter(({ name }) => selected.test(name));
const usesStorage = (scenario: Scenario): boolean =>
  scenario.steps.some(({ call }) => /persistentvolume|storageclass/.test(call.path));

/** Grouped by the cluster-scoped objects that they share. */
export const scenarios = Object.groupBy(recorded, (scenario) =>
  scenario.alone ? "alone" : usesStorage(scenario) ? "storage" : "independent",
);

export async function check(cluster: VirtualCluster, scenario: Scenario): Promise<void> {
  const difference = await play(cluster, scenario).catch(String);
  if (difference !== undefined) t.comment(difference);
  t.ok(difference === undefined, scenario.name);
}

export async function checkInTurn(cluster: VirtualCluster, group: readonly Scenario[] = []): Promise<void> {
  for (const scenario of group) {
    await check(cluster, scenario);
    await cleanUp(cluster, scenario);
  }
}
