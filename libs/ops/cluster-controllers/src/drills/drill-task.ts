// Starts scheduled drills inside their windows. A drill has the turn while it runs, so no other operation takes a host
// down beside it. A window is marked as used before its drill starts, so it runs at most once, also across a change of
// leader.
import { isDeepStrictEqual } from "node:util";
import { listObjects, ifExists, objectKey } from "@triarch/access";
import type { KubeClient } from "@triarch/client";
import type { OperationProgress } from "@triarch/host-plan";
import { recordWithoutRun, withRecord, objectRefs, type DrillObject } from "@triarch/objects";
import { messageOf } from "@triarch/operation";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";
import { scheduledDrillMsMax } from "../ports.ts";

interface DrillTurn extends OperationProgress {
  readonly drill: string;
  readonly window: string;
}

const checkIntervalMs = 15_000;
const finishAttemptsMax = 5;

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
      obstacle = "another drill is running";
    }
  }

  async #start(pass: LeaderPass, turn: DrillTurn): Promise<void> {
    const { programs, signal, leader } = pass;
    try {
      // A rotation takes turns itself.
      await pass.writeProgress({ ...turn, turn: turn.drill === "ca-rotation" ? undefined : leader.name });
    } catch (error) {
      return ensureRecord(pass, turn, `it could not start: ${messageOf(error)}`);
    }
    pass.say(`starting the scheduled drill ${turn.drill}`);
    void programs
      .runDrill(turn.drill, turn.window, signal)
      .catch(messageOf)
      .then((output) => ensureRecord(pass, turn, output))
      .catch((error: unknown) => pass.say(`cannot record the drill ${turn.drill}: ${messageOf(error)}`));
  }

  /** The drill may run on the server that led before. */
  async #awaitResult(pass: LeaderPass, turn: DrillTurn): Promise<void> {
    const key = `${turn.drill} ${turn.window}`;
    if (this.#turn.key !== key) this.#turn = { key, sinceMs: pass.clock.monotonicMs() };
    if (pass.clock.monotonicMs() - this.#turn.sinceMs > scheduledDrillMsMax)
      await ensureRecord(pass, turn, "the server that ran it reported no result");
    const drill = await ifExists(pass.kube.get<DrillObject>(objectRefs.drills, objectKey(turn.drill)));
    if (drill === undefined || hasRecord(drill, turn.window)) await pass.writeProgress(undefined);
  }
}

function obstacleTo({ cluster, mayTakeTurn }: LeaderPass): string | undefined {
  if (!mayTakeTurn) return "another operation is in progress";
  return cluster.status?.readyVoters === cluster.status?.voters ? undefined : "a server is not ready";
}

function hasRecord({ status }: DrillObject, window: string): boolean {
  return status?.history?.some((record) => record.window === window) === true;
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
      if (drill === undefined || hasRecord(drill, window)) return;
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
