// What differs between a local cluster, whose hosts share one machine and its files, and an installed one.
import { eachObject, type HostObject, type HostStatus, objectRefs, Reservations } from "@triarch/cluster-api";
import { isReady, type Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import type { Topology } from "@triarch/host-files";
import type { RotationView } from "@triarch/plans";
import { OperationError } from "@triarch/reporting";
import type { LeaderPass } from "./leader-task.ts";

export interface Deployment {
  /** The names of the tasks that have nothing to do here. */
  readonly idleTasks: readonly string[];
  /** Those that have not installed the leader's CAs. */
  readonly agentsBehind: (pass: LeaderPass) => Promise<RotationView["agentsBehind"]>;
  /** They have received the present keys, and would be left behind by a rotation that began now. */
  readonly joiningServers: (pass: LeaderPass) => Promise<readonly string[]>;
  /** @throws OperationError if no other machine can join */
  readonly requireJoinable: () => void;
}

const local: Deployment = {
  idleTasks: ["recoveryKey", "healing"],
  agentsBehind: () => Promise.resolve([]),
  joiningServers: () => Promise.resolve([]),
  requireJoinable() {
    throw new OperationError("unsupported", "no agent can join a cluster made by `triarch up`", {
      remedy: "use the local provider",
    });
  },
};

const installed: Deployment = { idleTasks: [], agentsBehind, joiningServers, requireJoinable: () => undefined };

export function deploymentOf({ isLocal }: Topology): Deployment {
  return isLocal ? local : installed;
}

/** Every Node that is not a server's counts. */
async function agentsBehind({ kube, quorum, leader }: LeaderPass): Promise<RotationView["agentsBehind"]> {
  const hosts = new Map<string, HostStatus | undefined>();
  for await (const host of eachObject<HostObject>(kube, objectRefs.hosts)) hosts.set(host.metadata.name, host.status);
  const behind: { name: string; isOff: boolean }[] = [];
  for await (const node of eachObject<Node>(kube, resourceRefs.nodes)) {
    const name = node.metadata?.name ?? "";
    const trust = hosts.get(name)?.trust;
    if (quorum.members.some((member) => member.name === name) || trust === leader.installed?.trust) continue;
    // Such a Node is left over from a removed server, or has never reported.
    if (!isReady(node) && !hosts.has(name)) continue;
    behind.push({ name, isOff: !isReady(node) || trust === undefined });
  }
  return behind;
}

async function joiningServers({ registry, clock }: LeaderPass): Promise<readonly string[]> {
  const reservations = new Reservations(registry, () => clock.nowMs());
  return (await registry.joiningServers()).filter((record) => reservations.isJoining(record)).map(({ name }) => name);
}
