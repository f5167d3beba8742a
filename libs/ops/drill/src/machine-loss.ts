// The scenario `machine-loss`: a node is unplugged and keeps running, which is harder than a power cut, because it has to
// stop its StatefulSet's pod itself.
import { longestDistanceMs, queryMembers, readClaimFacts } from "@triarch/admin";
import { guardLeaseName, guardNamespace, hostAddresses, isReady, type Lease, type Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { guardRecordOf } from "@triarch/failover";
import { moveAllowanceMs } from "@triarch/forecast";
import { isLoopback } from "@triarch/host-files";
import { failed, type WorkloadKind } from "./evidence.ts";
import { watchForecast } from "./forecast-watch.ts";
import type { Drill, Scenario } from "./scenario.ts";
import { isOwnAddress } from "./server-loss.ts";
import { SingleWriter } from "./single-writer.ts";

/** After the node's lease and its time to stop: for the witnesses, and to start the pod. */
const moveMsMax = 25_000;
/** The longest fault that a host accepts. */
const faultMsMax = 120_000;

export const machineLoss: Scenario = {
  name: "machine-loss",
  description: "unplug a node; a Service, a Deployment and a StatefulSet must fail over, and so do your own pods",
  needs: ["two nodes", "node failover"],
  losesServers: true,
  hasPlainWorkload: true,
  onlyByName: true,
  deadlineMs: 400_000,
  run,
};

async function run(drill: Drill): Promise<void> {
  const { evidence, workload } = drill;
  const { name, hasOwnAddress, isHollow } = await chooseNode(drill);
  const writer = new SingleWriter(drill, { node: name, isHollow });
  await writer.start();
  const { leaseMs, durationMs } = await lossTiming(drill, name);
  const forecast = await watchForecast(drill, name);
  const atMs = await drill.loseMachine({ name, hasOwnAddress }, durationMs);
  const outages: NonNullable<typeof evidence.outages> = { Deployment: { atMs }, StatefulSet: { atMs } };
  evidence.outages = outages;
  const measure = async (kind: WorkloadKind, hasMoved: () => Promise<boolean>): Promise<void> => {
    await drill.until(`the ${kind} to leave ${name}`, hasMoved, durationMs);
    outages[kind] = { atMs, untilMs: Date.now() };
    // Requests time out after 2 s, and the first of the two takes longer.
    const failures = evidence.service?.filter(failed).map(({ startMs }) => startMs);
    if (failures !== undefined) outages.Service = { atMs, untilMs: Math.max(atMs, ...failures) };
  };
  const moves = drill.together([
    measure("Deployment", () => workload.all((pod) => isReady(pod) && pod.spec?.nodeName !== name)),
    measure("StatefulSet", () => writer.hasMoved()),
  ]);
  drill.addChecks(await forecast.during(moves, { atMs, untilMs: atMs + durationMs }));
  await drill.heal();
  drill.addChecks([await writer.check(atMs + leaseMs / 2)]);
}

/** @returns the lease of the node's guard, and for how long the node must be away for its pods to move */
export async function lossTiming(drill: Drill, name: string): Promise<{ leaseMs: number; durationMs: number }> {
  const { leaseMs, stopMs } = await drill.until(
    `the guard of ${name} to be ready; see \`triarch status\``,
    async () => {
      const key = { namespace: guardNamespace, name: guardLeaseName(name) };
      return guardRecordOf(await drill.client.get<Lease>(resourceRefs.leases, key))?.commitment;
    },
  );
  const localMs = leaseMs + stopMs + moveMsMax;
  if (localMs > faultMsMax)
    throw new Error(`the failover of ${name} takes too long for a drill; no fault was injected`);
  const { platform, servers, etcdTls } = drill.access;
  const distanceMs = longestDistanceMs(await queryMembers(platform, servers, etcdTls));
  const durationMs = Math.min(faultMsMax, localMs + moveAllowanceMs(distanceMs));
  return { leaseMs, durationMs };
}

/** One with a pod of the Deployment, and the store's leader if that is among them. */
export async function chooseNode({
  client,
  workload,
  servers,
  leader,
}: Drill): Promise<{ name: string; hasOwnAddress: boolean; isHollow: boolean }> {
  const nodes = await Promise.all(
    (await workload.pods()).map(({ spec }) => client.get<Node>(resourceRefs.nodes, { name: spec?.nodeName ?? "" })),
  );
  const candidates = nodes
    .map((node) => ({
      name: node.metadata?.name ?? "",
      ip: hostAddresses(node)[0] ?? "",
      isHollow: node.status?.nodeInfo?.containerRuntimeVersion.startsWith("hollow") === true,
    }))
    .filter(
      ({ name, ip }) => !isOwnAddress(ip) && (servers.length >= 3 || !servers.some((server) => server.name === name)),
    );
  // A promotion loses writes for good, and no drill may do that to a volume of the user.
  const promoting = (await readClaimFacts(client)).flatMap((facts) =>
    facts.kind !== "foreign" && facts.standby?.promoteWithinMs !== undefined ? facts.node : [],
  );
  const safe = candidates.filter(({ name }) => !promoting.includes(name));
  if (safe.length === 0 && candidates.length > 0)
    throw new Error(
      "each node that the drill could unplug has a claim with triarch.dev/promote-within, which would lose writes; move those away from one",
    );
  const chosen = safe.find(({ name }) => name === leader.name) ?? safe[0];
  if (chosen === undefined)
    throw new Error(
      "the drill's pods run only on this machine, or on a server that the quorum needs; run it elsewhere",
    );
  return { ...chosen, hasOwnAddress: !isLoopback(chosen.ip) };
}
