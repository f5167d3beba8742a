// What a failure would cost with node failover, said before it happens. Pure.
import type { GuardRecord } from "@triarch/failover";
import type { NodeStatus } from "./api-status.ts";

interface Cluster {
  readonly nodes: readonly NodeStatus[];
  /** Of the guards that run. */
  readonly guards: readonly GuardRecord[];
  /** The servers whose loss would cost the quorum. */
  readonly criticalServers: readonly string[];
}

const namesShown = 10;

export function failoverWarnings(cluster: Cluster): readonly string[] {
  if (cluster.nodes.length < 2) return [];
  const ready = new Set(cluster.nodes.filter((node) => node.ready).map(({ name }) => name));
  const guards = cluster.guards.filter(({ node }) => ready.has(node));
  return [...soleWitnesses(guards, cluster.criticalServers), ...closedPairs(guards), ...immovablePods(guards)];
}

/** With more witnesses, one that is lost leaves enough for a release. */
function soleWitnesses(guards: readonly GuardRecord[], criticalServers: readonly string[]): readonly string[] {
  return guards
    .filter(({ commitment }) => commitment?.witnessesNeeded === 1)
    .flatMap(({ node }) => {
      const witness = guards.find((other) => other.node !== node && criticalServers.includes(other.node));
      if (witness === undefined) return [];
      return (
        `if ${witness.node} fails, node failover stops the StatefulSets and other fenced pods of ${node}, which has no other witness; ` +
        "run a third node, or `triarch config set node-failover 0`"
      );
    });
}

function closedPairs(guards: readonly GuardRecord[]): readonly string[] {
  const ports = new Map(guards.map(({ node, port }) => [node, port]));
  const pairs = guards.flatMap(({ node, unreached = [] }) =>
    unreached.filter((other) => ports.has(other)).map((other) => `from ${node} to ${other}:${ports.get(other)}`),
  );
  if (pairs.length === 0) return [];
  return [
    `node failover lacks witnesses, because guards cannot connect ${listed(pairs, pairs.length)}; open that TCP port`,
  ];
}

function immovablePods(guards: readonly GuardRecord[]): readonly string[] {
  const names = guards.flatMap(({ node, local }) => (local?.names ?? []).map((name) => `${name} on ${node}`));
  const count = guards.reduce((sum, { local }) => sum + (local?.count ?? 0), 0);
  if (count === 0) return [];
  return [
    `node failover cannot move ${listed(names, count)}, whose data is on the machine; ` +
      "annotate a claim with triarch.dev/promote-within to let its standby take over, or " +
      "use replicated storage, or a database that replicates itself and is fenced in place",
  ];
}

function listed(names: readonly string[], count: number): string {
  const shown = names.slice(0, namesShown);
  return count > shown.length ? `${shown.join(", ")} and ${count - shown.length} more` : shown.join(", ");
}
