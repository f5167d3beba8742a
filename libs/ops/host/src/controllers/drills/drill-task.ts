// Starts scheduled drills, one at a time: inside their windows, and at the interval of the backup policy. A drill that
// injects faults has the turn while it runs, so no other operation takes a host down beside it. A window is marked as used
// before its drill starts, so it runs at most once, also across a change of leader.
import { isDeepStrictEqual } from "node:util";
import {
  type DrillObject,
  type DrillRecord,
  ifExists,
  listObjects,
  objectKey,
  objectRefs,
  objectsApiVersion,
  recordWithoutRun,
  withRecord,
} from "@triarch/cluster-api";
import type { KubeClient } from "@triarch/client";
import type { OperationProgress } from "@triarch/plans";
import { messageOf } from "@triarch/reporting";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";
import { restoreDrill, scheduledDrillMsMax } from "../ports.ts";
import { ensureBackupRecord, isPolicyDrillDue } from "./policy-drill.ts";

interface DrillTurn extends OperationProgress {
  readonly drill: string;
  readonly window: string;
}

const checkIntervalMs = 15_000;
const finishAttemptsMax = 5;
const anotherDrill = "another drill is running";
/** A rotation takes turns itself, and a restore into a scratch cluster disturbs nothing. */
const withoutTurn = ["ca-rotation", restoreDrill];

export class DrillTask implements LeaderTask {
  readonly name = "drill";
  #dueAtMs = -Infinity;
  #turn = { key: "", sinceMs: 0 };

  async sync(pass: LeaderPass): Promise<boolean> {
    const running = pass.cluster.status?.operations?.progress[this.name] as DrillTurn | undefined;
    if (running !== undefined) {
      await this.#awaitResult(pass, running);
    } else if (pass.clock.monotonicMs() >= this.#dueAtMs) {
      this.#dueAtMs = pass.clock.monotonicMs() + checkIntervalMs;
      await this.#checkSchedules(pass);
    }
    return false;
  }

  async #checkSchedules(pass: LeaderPass): Promise<void> {
    const drills = await listObjects<DrillObject>(pass.kube, objectRefs.drills);
    let obstacle = obstacleTo(pass);
    for (const drill of drills.filter(({ spec, status }) => (spec?.schedule ?? status?.nextWindow) !== undefined)) {
      const { planDrill } = await import("./plan-drill.ts");
      const { status, window } = planDrill(drill, { nowMs: pass.clock.nowMs(), obstacle });
      await writeStatus(pass.kube, drill, status);
      if (window === undefined) continue;
      await this.#start(pass, { drill: drill.metadata.name, window });
      obstacle = anotherDrill;
    }
    if (obstacle === anotherDrill) return;
    if (!(await isPolicyDrillDue(pass))) return;
    if (!drills.some(({ metadata }) => metadata.name === restoreDrill))
      await pass.kube.create(objectRefs.drills, {
        apiVersion: objectsApiVersion,
        kind: "Drill",
        metadata: { name: restoreDrill },
      });
    await this.#start(pass, { drill: restoreDrill, window: new Date(pass.clock.nowMs()).toISOString() });
  }

  async #start(pass: LeaderPass, turn: DrillTurn): Promise<void> {
    const { programs, signal, leader } = pass;
    try {
      await pass.writeProgress({ ...turn, turn: withoutTurn.includes(turn.drill) ? undefined : leader.name });
    } catch (error) {
      return ensureRecord(pass, turn, `it could not start: ${messageOf(error)}`);
    }
    pass.logger.info({ drill: turn.drill }, `starting the scheduled drill ${turn.drill}`);
    void programs
      .runDrill(turn.drill, turn.window, signal)
      .catch(messageOf)
      .then((output) => ensureRecord(pass, turn, output))
      .catch((error: unknown) =>
        pass.logger.error({ drill: turn.drill, error }, `cannot record the drill ${turn.drill}: ${messageOf(error)}`),
      );
  }

  /** The drill may run on the server that led before. */
  async #awaitResult(pass: LeaderPass, turn: DrillTurn): Promise<void> {
    const key = `${turn.drill} ${turn.window}`;
    if (this.#turn.key !== key) this.#turn = { key, sinceMs: pass.clock.monotonicMs() };
    if (pass.clock.monotonicMs() - this.#turn.sinceMs > scheduledDrillMsMax(turn.drill))
      await ensureRecord(pass, turn, "the server that ran it reported no result");
    const drill = await ifExists(pass.kube.get<DrillObject>(objectRefs.drills, objectKey(turn.drill)));
    const record = drill && recordOf(drill, turn.window);
    if (drill !== undefined && record === undefined) return;
    if (turn.drill === restoreDrill) {
      await ensureBackupRecord(pass, turn.window, record?.message ?? "its Drill object was deleted");
    }
    await pass.writeProgress(undefined);
  }
}

function obstacleTo({ cluster, mayTakeTurn }: LeaderPass): string | undefined {
  if (!mayTakeTurn) return "another operation is in progress";
  return cluster.status?.readyVoters === cluster.status?.voters ? undefined : "a server is not ready";
}

function recordOf({ status }: DrillObject, window: string): DrillRecord | undefined {
  return status?.history?.find((record) => record.window === window);
}

/** A drill that could not start, or could not record its result, counts as failed. */
async function ensureRecord(
  { kubeAt }: LeaderPass,
  { drill: name, window }: DrillTurn,
  message: string,
): Promise<void> {
  for (let attempt = 0; ; attempt++) {
    try {
      const kube = kubeAt(attempt);
      const drill = await ifExists(kube.get<DrillObject>(objectRefs.drills, objectKey(name)));
      if (drill === undefined || recordOf(drill, window) !== undefined) return;
      const body = withRecord(drill, recordWithoutRun(window, "failed", message));
      await kube.update(objectRefs.drills, body, { subresource: "status" });
      return;
    } catch (error) {
      if (attempt + 1 >= finishAttemptsMax) throw error;
    }
  }
}

async function writeStatus(kube: KubeClient, drill: DrillObject, status: DrillObject["status"]): Promise<void> {
  if (isDeepStrictEqual(JSON.parse(JSON.stringify(status)), drill.status ?? {})) return;
  await kube.update(objectRefs.drills, { ...drill, status }, { subresource: "status" });
}
