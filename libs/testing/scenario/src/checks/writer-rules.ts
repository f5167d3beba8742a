// Promise 12 as rules over what has run and what the scenario has done. They use neither the API nor the product's
// classification of pods.
import { workloadOf } from "../workload/volume-writers.ts";
import type { Activity } from "../world.ts";
import { exemptionOfRival, exemptionOfStop, type Use } from "./exemptions.ts";
import { hasLostLease } from "./isolation.ts";
import { contains, troublesOf, type HostRecord, type RoundRecord } from "./round-record.ts";

export interface Verdict {
  /** Describes the first breach of the rule. */
  readonly finding: string | undefined;
  readonly uses: readonly Use[];
}

/** No two pods write to one volume, or under one identity, at once. */
export function secondWriter(round: RoundRecord): Verdict {
  const uses: Use[] = [];
  const all = round.hosts.flatMap((host) => host.activities.map((activity) => ({ ...activity, host })));
  for (const second of all.filter(({ fromMs }) => fromMs >= round.fromMs)) {
    for (const first of all) {
      if (first === second || first.fromMs > second.fromMs || first.untilMs <= second.fromMs) continue;
      if (!areRivals(round, first, second)) continue;
      const overlap = { fromMs: second.fromMs, untilMs: Math.min(first.untilMs, second.untilMs) };
      const use = exemptionOfRival(round, first.host, first, overlap);
      const finding = `${second.pod} started on ${second.host.name} while it ran on ${first.host.name} as ${first.pod}`;
      if (use === undefined) return { finding, uses };
      uses.push(use);
    }
  }
  return { finding: undefined, uses };
}

/** No pod stops on a node that has reached the API or most nodes within its lease, except once for each order. */
export function needlessStop(round: RoundRecord): Verdict {
  const uses: Use[] = [];
  const orders = new Set(round.orderedStops.filter(({ atMs }) => atMs >= round.fromMs));
  for (const host of round.hosts) {
    for (const activity of host.activities) {
      const { pod, state, untilMs } = activity;
      if (state === "running" || untilMs < round.fromMs || !isWatched(round, activity)) continue;
      if (endedWithMachine(round, host, untilMs) || hasLostLease(round, host, untilMs)) continue;
      const use = exemptionOfStop(round, host, activity);
      const order = [...orders].findLast(({ workload, atMs }) => workload === workloadOf(pod) && atMs <= untilMs);
      if (use === undefined && state === "stopped" && order !== undefined && orders.delete(order)) continue;
      const finding = `${pod} was ${state} on ${host.name}, although that had not been isolated for a whole lease`;
      if (use === undefined) return { finding, uses };
      uses.push(use);
    }
  }
  return { finding: undefined, uses };
}

function areRivals({ writers }: RoundRecord, first: Activity, second: Activity): boolean {
  const workload = workloadOf(second.pod);
  const writer = writers.get(workload);
  if (writer === undefined) return workload === "queue" && first.pod === second.pod;
  if (workloadOf(first.pod) !== workload) return false;
  return writer.owner === "statefulset" || writer.access !== "ReadWriteMany";
}

/** Many steps delete the pods of the other workloads. A stalled disk must not. */
function isWatched({ writers, steps }: RoundRecord, { pod, state }: Activity): boolean {
  if (state !== "stopped" || workloadOf(pod) === "queue" || writers.has(workloadOf(pod))) return true;
  return steps.every(({ kind }) => kind === "stalled-disk");
}

function endedWithMachine({ sampleMs }: RoundRecord, host: HostRecord, atMs: number): boolean {
  return troublesOf(host, "power-cut", "reboot").some(({ fromMs, untilMs }) =>
    contains({ fromMs: fromMs - sampleMs, untilMs }, atMs),
  );
}
