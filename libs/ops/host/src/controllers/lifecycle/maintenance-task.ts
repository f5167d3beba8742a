// Runs `planMaintenance` on the leader, drains the admitted hosts, and moves the leadership away from them.
import { describeRemaining, ifExists, NodeDrain, objectKey, objectRefs, setUnschedulable } from "@triarch/cluster-api";
import type { Node } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import {
  isAdmitted,
  lifecycleProgress,
  parseMaintenanceRequest,
  planMaintenance,
  serverFacts,
  successorOf,
  type DrainOptions,
  type HostMaintenance,
} from "@triarch/plans";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";

/** A disruption budget may hold up a drain for days, and each step sends an eviction for every pod. */
const drainIntervalMsMin = 2_000;

export class MaintenanceTask implements LeaderTask {
  readonly name = "maintenance";
  #drainedAtMs = -Infinity;
  /** By host. */
  readonly #drains = new Map<string, NodeDrain>();

  async sync(pass: LeaderPass): Promise<boolean> {
    const { cluster, kube, clock, mayTakeTurn, leader } = pass;
    const request = parseMaintenanceRequest(cluster.spec?.operations?.[this.name]);
    const progress = lifecycleProgress(cluster.status?.operations).maintenance;
    if (request.hosts.length === 0 && progress === undefined) return false;
    const before = (progress?.hosts ?? []).filter(isAdmitted);
    const newcomers = request.hosts.filter(({ name }) => !before.some((host) => host.name === name));
    const cordoned = await cordonedAmong(kube, newcomers);
    const servers = serverFacts(pass.quorum.members, pass.reports);
    const planned = planMaintenance({ request, progress, servers, mayTakeTurn, cordoned });
    const admitted = (planned?.hosts ?? []).filter(isAdmitted);

    // A host is released before its entry is dropped, and cordoned after its entry is written, so a crash loses neither.
    for (const host of before.filter(({ name }) => !admitted.some((kept) => kept.name === name)))
      await release(pass, host);
    await pass.writeProgress(planned);
    for (const name of this.#drains.keys())
      if (!admitted.some((host) => host.name === name && host.phase === "Draining")) this.#drains.delete(name);
    if (planned === undefined) return false;

    const names = admitted.map(({ name }) => name);
    const successor = successorOf(leader.name, servers, names);
    if (successor !== undefined) {
      await pass.store.change(leader.endpoint.etcdUrl, (client) => client.moveLeader(BigInt(`0x${successor.id}`)));
      pass.logger.info(
        { member: leader.name, leader: successor.name },
        `${leader.name} is in maintenance; ${successor.name} now leads the store`,
      );
      return false;
    }
    if (clock.monotonicMs() - this.#drainedAtMs >= drainIntervalMsMin) {
      const hosts: HostMaintenance[] = [];
      for (const host of planned.hosts) {
        const options = request.hosts.find(({ name }) => name === host.name) ?? {};
        hosts.push(host.phase === "Draining" ? await drain(pass, host, this.#drainOf(host), options) : host);
      }
      this.#drainedAtMs = clock.monotonicMs();
      const drained = { ...planned, hosts };
      await pass.writeProgress(drained);
    }
    return planned.hosts.some(({ phase }) => phase === "Draining" || phase === "Waiting");
  }

  #drainOf({ name }: HostMaintenance): NodeDrain {
    const known = this.#drains.get(name) ?? new NodeDrain(name);
    this.#drains.set(name, known);
    return known;
  }
}

async function cordonedAmong(kube: KubeClient, hosts: readonly { readonly name: string }[]): Promise<string[]> {
  const nodes = await Promise.all(
    hosts.map(({ name }) => ifExists(kube.get<Node>(resourceRefs.nodes, objectKey(name)))),
  );
  return nodes.flatMap((node) => (node?.spec?.unschedulable === true ? (node.metadata?.name ?? []) : []));
}

async function drain(
  { kube, clock, leader }: LeaderPass,
  host: HostMaintenance,
  nodeDrain: NodeDrain,
  options: DrainOptions,
): Promise<HostMaintenance> {
  const remaining = await nodeDrain.step(kube, clock, options);
  const leadership = leader.name === host.name ? "it still leads, because no other voter is ready" : "";
  const message = remaining.length > 0 ? describeRemaining(remaining) : leadership;
  const phase = message === "" ? "Drained" : "Draining";
  await showInHost(kube, host.name, phase);
  return { ...host, phase, message, isBlocked: remaining.some(({ reason }) => reason === "blocked") || undefined };
}

async function release(pass: LeaderPass, { name, wasCordoned }: HostMaintenance): Promise<void> {
  if (wasCordoned !== true) await setUnschedulable(pass.kube, name, false);
  await showInHost(pass.kube, name, null);
  pass.logger.info({ node: name }, `${name} has left maintenance`);
}

/** The host's own status is applied by another field manager, which leaves this field alone. */
async function showInHost(kube: KubeClient, name: string, maintenance: string | null): Promise<void> {
  const options = { type: "merge", subresource: "status", fieldManager: "triarch-maintenance" } as const;
  // An agent that has never reported has no Host object.
  await ifExists(kube.patch(objectRefs.hosts, objectKey(name), { status: { maintenance } }, options));
}
