// What waits for a lost machine, and which nodes' pods could not move. Pure.
import { componentPorts } from "@triarch/apimachinery";
import { outOfServiceKey } from "@triarch/failover";
import type { NodeStatus } from "./api-status.ts";
import type { StatusProblem } from "../cluster/problem.ts";
import { absenceSubject } from "./subjects.ts";

/** @param absent the machines that are down */
export function failoverProblems(
  nodes: readonly NodeStatus[],
  absent: readonly string[] = [],
): readonly StatusProblem[] {
  return [...nodes.flatMap(waitingPods), ...nodes.flatMap(forgottenTaint), ...unfenceableNodes(nodes, absent)];
}

function waitingPods({ name, failover }: NodeStatus): StatusProblem[] {
  if (failover === undefined || failover.message === "") return [];
  const taint = `kubectl taint node ${name} ${outOfServiceKey}`;
  const statement = `make sure that the machine is off, then run \`${taint}=nodeshutdown:NoExecute\`; when it is back, \`${taint}-\``;
  const remedy = failover.isBlocked ? statement : "they continue when the machine returns";
  return [
    {
      code: "podsWaiting",
      subject: `machine/${name}`,
      message: `node ${name}: ${failover.message}`,
      ...(failover.stage !== "Fencing" && { remedy }),
    },
  ];
}

function forgottenTaint({ name, ready, isOutOfService }: NodeStatus): StatusProblem[] {
  if (!ready || isOutOfService !== true) return [];
  const message = `node ${name} is running, but its out-of-service taint keeps pods off it`;
  return [
    {
      code: "nodeOutOfService",
      subject: `machine/${name}`,
      message,
      remedy: `run \`kubectl taint node ${name} ${outOfServiceKey}-\``,
    },
  ];
}

/** A single node has nowhere to move its pods. Nodes with the same obstacle share a line. */
function unfenceableNodes(nodes: readonly NodeStatus[], absent: readonly string[]): StatusProblem[] {
  const affected = nodes.length < 2 ? [] : nodes.filter(({ ready, unfenceable }) => ready && unfenceable !== undefined);
  return [...Map.groupBy(affected, ({ unfenceable }) => unfenceable)].map(([obstacle, group]) => ({
    code: "nodeUnfenceable",
    subject: absenceSubject(absent) ?? "nodeFailover",
    message: `StatefulSets could not move off ${group.map(({ name }) => name).join(", ")}: ${obstacle}`,
    remedy: `bring back or delete the nodes that are down, upgrade all, and open TCP port ${componentPorts.guard} between them`,
  }));
}
