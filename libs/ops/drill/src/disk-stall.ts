// The scenario `disk-stall`: the leader's disk hangs. Its process keeps running and responding, which is harder than a
// crash, because it has to give up its leadership and its clients by itself.
import { setTimeout as delay } from "node:timers/promises";
import { guardLeaseName, guardNamespace, type Lease, type Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { guardRecordOf } from "@triarch/failover";
import { failed, succeeded } from "./evidence.ts";
import type { DrillCheck } from "./report.ts";
import type { Drill, Scenario } from "./scenario.ts";
import { SingleWriter } from "./single-writer.ts";
import type { Sample } from "./traffic.ts";

const stallMsMin = 20_000;
const stallMsMax = 120_000;
/** The requests that start in this last part of the stall must succeed while it lasts. */
const steadyMs = 5_000;

export const diskStall: Scenario = {
  name: "disk-stall",
  description: "stall the files of the leader and of its machine's guards; clients must see only a pause",
  needs: ["three servers", "strace"],
  deadlineMs: 400_000,
  run,
};

async function run(drill: Drill): Promise<void> {
  const { evidence, signal } = drill;
  const fenced = await startFencedPod(drill);
  const stallMs = Math.min(stallMsMax, Math.max(stallMsMin, (fenced?.stopsAfterMs ?? 0) + steadyMs));
  await drill.stallDisk(drill.leader);
  const endsAtMs = Date.now() + stallMs;
  await drill.awaitNewLeader();
  await drill.awaitControllers();
  await delay(Math.max(0, endsAtMs - steadyMs - Date.now()), undefined, { signal });
  const window = { fromMs: Date.now(), untilMs: Date.now() + steadyMs };
  // The last of them get as long to finish.
  await delay(2 * steadyMs, undefined, { signal });
  drill.addChecks([servedCheck([evidence.writes ?? [], evidence.reads ?? []], window)]);
  if (fenced === undefined) return;
  const isUndisturbed = await fenced.writer.isUndisturbed();
  const detail = isUndisturbed ? "" : `the StatefulSet's pod on ${fenced.node} was stopped`;
  drill.addChecks([{ name: "no fenced pod is stopped", result: isUndisturbed ? "passed" : "failed", detail }]);
}

/** @param loads for each, the requests that have finished. A gap in their ids is a request that still hangs. */
export function servedCheck(
  loads: readonly (readonly Sample[])[],
  { fromMs, untilMs }: { readonly fromMs: number; readonly untilMs: number },
): DrillCheck {
  const problems = loads.flatMap((samples) => {
    const finished = samples.filter(({ startMs }) => startMs >= fromMs && startMs < untilMs);
    if (finished.length === 0) return ["no request finished"];
    const ids = finished.map(({ id }) => id);
    const started = Math.max(...ids) - Math.min(...ids) + 1;
    const unserved = started - finished.filter(succeeded).length;
    const error = finished.find(failed)?.error ?? "no response";
    return unserved === 0 ? [] : [`${unserved} of ${started} requests failed: ${error}`];
  });
  const result = problems.length === 0 ? "passed" : "failed";
  return { name: "clients are served while the disk hangs", result, detail: problems.join("; ") };
}

/** On the leader's machine if that is a node. @returns undefined without node failover */
async function startFencedPod(drill: Drill) {
  const { client, leader, workload } = drill;
  const { items: leases } = await client.list<Lease>(resourceRefs.leases, { namespace: guardNamespace });
  const busy = (await workload.pods()).flatMap(({ spec }) => spec?.nodeName ?? []);
  const node = busy.find((name) => name === leader.name) ?? busy[0];
  const lease = leases.find(({ metadata }) => node !== undefined && metadata?.name === guardLeaseName(node));
  const commitment = guardRecordOf(lease)?.commitment;
  if (node === undefined || commitment === undefined) return undefined;
  const { status } = await client.get<Node>(resourceRefs.nodes, { name: node });
  const isHollow = status?.nodeInfo?.containerRuntimeVersion.startsWith("hollow") === true;
  const writer = new SingleWriter(drill, { node, isHollow });
  await writer.start();
  return { writer, node, stopsAfterMs: commitment.leaseMs + commitment.stopMs };
}
