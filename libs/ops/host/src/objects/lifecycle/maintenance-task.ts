// Runs `planMaintenance` on the leader, drains the admitted hosts, and moves the leadership away from them.
import type { Node } from "@triarch/apimachinery";
import { callApi, objectPath, etcdTls, MemberAccess, type Topology } from "@triarch/data-dir";
import {
  isAdmitted,
  lifecycleProgress,
  parseMaintenanceRequest,
  planMaintenance,
  serverFacts,
  successorOf,
  type HostMaintenance,
} from "@triarch/host-plan";
import { hostsPath } from "../definitions.ts";
import { drainStep, setUnschedulable, type RemainingPod } from "../drain.ts";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";

const podsNamedMax = 3;
/** A disruption budget may hold up a drain for days, and each step sends an eviction for every pod. */
const drainIntervalMsMin = 2_000;

export class MaintenanceTask implements LeaderTask {
  readonly name = "maintenance";
  #drainedAtMs = -Infinity;

  async sync(pass: LeaderPass): Promise<boolean> {
    const { cluster, topology, mayTakeTurn, leader } = pass;
    const request = parseMaintenanceRequest(cluster.spec?.operations?.[this.name]);
    const progress = lifecycleProgress(cluster.status?.operations).maintenance;
    if (request.hosts.length === 0 && progress === undefined) return false;
    const before = (progress?.hosts ?? []).filter(isAdmitted);
    const newcomers = request.hosts.filter(({ name }) => !before.some((host) => host.name === name));
    const cordoned = await cordonedAmong(topology, newcomers);
    const servers = serverFacts(pass.quorum.members, pass.reports);
    const planned = planMaintenance({ request, progress, servers, mayTakeTurn, cordoned });
    const admitted = (planned?.hosts ?? []).filter(isAdmitted);

    // A host is released before its entry is dropped, and cordoned after its entry is written, so a crash loses neither.
    for (const host of before.filter(({ name }) => !admitted.some((kept) => kept.name === name)))
      await release(pass, host);
    await pass.writeProgress(planned);
    if (planned === undefined) return false;

    const names = admitted.map(({ name }) => name);
    const successor = successorOf(leader.name, servers, names);
    if (successor !== undefined) {
      const access = new MemberAccess([leader.endpoint.etcdUrl], await etcdTls(topology.paths));
      await access.request((client) => client.moveLeader(BigInt(`0x${successor.id}`)));
      pass.say(`${leader.name} is in maintenance; ${successor.name} now leads the store`);
      return false;
    }
    if (performance.now() - this.#drainedAtMs >= drainIntervalMsMin) {
      const hosts: HostMaintenance[] = [];
      for (const host of planned.hosts) hosts.push(host.phase === "Draining" ? await drain(pass, host) : host);
      this.#drainedAtMs = performance.now();
      const drained = { ...planned, hosts };
      await pass.writeProgress(drained);
    }
    return planned.hosts.some(({ phase }) => phase === "Draining" || phase === "Waiting");
  }
}

async function cordonedAmong(topology: Topology, hosts: readonly { readonly name: string }[]): Promise<string[]> {
  const nodes = await Promise.all(hosts.map(({ name }) => callApi<Node>(topology, `/api/v1/nodes/${name}`)));
  return nodes.flatMap((node) => (node?.spec?.unschedulable === true ? (node.metadata?.name ?? []) : []));
}

async function drain({ topology, leader }: LeaderPass, host: HostMaintenance): Promise<HostMaintenance> {
  const remaining = await drainStep(topology, host.name);
  const leadership = leader.name === host.name ? "it still leads, because no other voter is ready" : "";
  const message = remaining.length > 0 ? describePods(remaining) : leadership;
  const phase = message === "" ? "Drained" : "Draining";
  await showInHost(topology, host.name, phase);
  return { ...host, phase, message };
}

async function release(pass: LeaderPass, { name, wasCordoned }: HostMaintenance): Promise<void> {
  if (wasCordoned !== true) await setUnschedulable(pass.topology, name, false);
  await showInHost(pass.topology, name, null);
  pass.say(`${name} has left maintenance`);
}

/** The host's own status is applied by another field manager, which leaves this field alone. */
async function showInHost(topology: Topology, name: string, maintenance: string | null): Promise<void> {
  const request = { method: "PATCH", contentType: "application/merge-patch+json" } as const;
  const path = `${objectPath(hostsPath, name)}/status?fieldManager=triarch-maintenance`;
  await callApi(topology, path, { ...request, body: { status: { maintenance } } });
}

/** Pods that are held up come first. */
function describePods(pods: readonly RemainingPod[]): string {
  const isHeldUp = ({ reason }: RemainingPod): number => Number(reason === "budget" || reason === "failed");
  const named = pods.toSorted((left, right) => isHeldUp(right) - isHeldUp(left)).slice(0, podsNamedMax);
  const list = named.map(({ namespace, name, message }) => `${namespace}/${name} (${message})`).join(", ");
  return `${pods.length === 1 ? "1 pod remains" : `${pods.length} pods remain`}: ${list}`;
}
