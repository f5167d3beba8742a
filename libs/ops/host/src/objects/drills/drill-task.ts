// Starts scheduled drills inside their windows. A drill has the turn while it runs, so no other operation takes a host
// down beside it. A window is marked as used before its drill starts, so it runs at most once, also across a change of
// leader.
import { isDeepStrictEqual } from "node:util";
import { callApi, objectPath, type Topology } from "@triarch/data-dir";
import type { OperationProgress } from "@triarch/host-plan";
import { messageOf } from "@triarch/operation";
import { drillsPath } from "../definitions.ts";
import { recordWithoutRun, withRecord, type DrillObject } from "../drill-object.ts";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";
import { listObjects } from "../list-objects.ts";
import { runScheduledDrill, scheduledDrillMsMax } from "./scheduled-drill.ts";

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
    } else if (performance.now() >= this.#dueAtMs) {
      this.#dueAtMs = performance.now() + checkIntervalMs;
      await this.#checkSchedules(pass);
    }
    return false;
  }

  async #checkSchedules(pass: LeaderPass): Promise<void> {
    const drills = await listObjects<DrillObject>(pass.topology, drillsPath);
    let obstacle = obstacleTo(pass);
    for (const drill of drills.filter(({ spec, status }) => (spec?.schedule ?? status?.nextWindow) !== undefined)) {
      const { planDrill } = await import("./plan-drill.ts");
      const { status, window } = planDrill(drill, { nowMs: Date.now(), obstacle });
      await writeStatus(pass.topology, drill, status);
      if (window === undefined) continue;
      await this.#start(pass, { drill: drill.metadata.name, window });
      obstacle = "another drill is running";
    }
  }

  async #start(pass: LeaderPass, turn: DrillTurn): Promise<void> {
    const { topology, signal, leader } = pass;
    try {
      // A rotation takes turns itself.
      await pass.writeProgress({ ...turn, turn: turn.drill === "ca-rotation" ? undefined : leader.name });
    } catch (error) {
      return ensureRecord(topology, turn, `it could not start: ${messageOf(error)}`);
    }
    pass.say(`starting the scheduled drill ${turn.drill}`);
    void runScheduledDrill(topology.paths, turn.drill, turn.window, signal)
      .catch(messageOf)
      .then((output) => ensureRecord(topology, turn, output))
      .catch((error: unknown) => pass.say(`cannot record the drill ${turn.drill}: ${messageOf(error)}`));
  }

  /** The drill may run on the server that led before. */
  async #awaitResult(pass: LeaderPass, turn: DrillTurn): Promise<void> {
    const { topology } = pass;
    const key = `${turn.drill} ${turn.window}`;
    if (this.#turn.key !== key) this.#turn = { key, sinceMs: performance.now() };
    if (performance.now() - this.#turn.sinceMs > scheduledDrillMsMax)
      await ensureRecord(topology, turn, "the server that ran it reported no result");
    const drill = await callApi<DrillObject>(topology, objectPath(drillsPath, turn.drill));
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
async function ensureRecord(topology: Topology, { drill: name, window }: DrillTurn, message: string): Promise<void> {
  for (let attempt = 0; ; attempt++) {
    try {
      const drill = await callApi<DrillObject>(topology, objectPath(drillsPath, name), { attempt });
      if (drill === undefined || hasRecord(drill, window)) return;
      const body = withRecord(drill, recordWithoutRun(window, "failed", message));
      return void (await callApi(topology, `${drillsPath}/${name}/status`, { method: "PUT", body, attempt }));
    } catch (error) {
      if (attempt + 1 >= finishAttemptsMax) throw error;
    }
  }
}

async function writeStatus(topology: Topology, drill: DrillObject, status: DrillObject["status"]): Promise<void> {
  if (isDeepStrictEqual(JSON.parse(JSON.stringify(status)), drill.status ?? {})) return;
  await callApi(topology, `${drillsPath}/${drill.metadata.name}/status`, { method: "PUT", body: { ...drill, status } });
}
