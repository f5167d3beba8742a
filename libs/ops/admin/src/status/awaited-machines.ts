// The holder records (ADR 23), and the machines for whose word pods are waiting.
import { guardNamespace, type Lease, type Node } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { holderRecordOf, isOfNode, listedNames, podKeyOf, type HolderRecord } from "@triarch/failover";
import type { Platform } from "@triarch/platform";
import type { StatusProblem } from "../cluster/problem.ts";
import { removalCommand } from "../cluster/removal.ts";

export interface Holder {
  readonly record: HolderRecord;
  /** Of its Lease. */
  readonly version: string;
  /** The Node of its name exists, and is that machine's. */
  readonly hasNode: boolean;
  /** Its kubelet's Lease has not expired. */
  readonly isResponding: boolean;
}

interface Objects {
  /** Those of `guardNamespace`. */
  readonly leases: Iterable<Lease>;
  readonly nodes: readonly Node[];
  /** By name. */
  readonly nodeLeases: ReadonlyMap<string | undefined, Lease>;
}

export async function readAwaitedMachines(platform: Platform, client: Pick<KubeClient, "list">): Promise<Holder[]> {
  const [leases, nodes, heartbeats] = await Promise.all([
    client.list<Lease>(resourceRefs.leases, { namespace: guardNamespace }),
    client.list<Node>(resourceRefs.nodes),
    client.list<Lease>(resourceRefs.leases, { namespace: "kube-node-lease" }),
  ]);
  const nodeLeases = new Map(heartbeats.items.map((lease) => [lease.metadata?.name, lease]));
  return holdersOf({ leases: leases.items, nodes: nodes.items, nodeLeases }, platform.clock.nowMs());
}

export function holdersOf({ leases, nodes, nodeLeases }: Objects, nowMs: number): Holder[] {
  const byName = new Map(nodes.map((node) => [node.metadata?.name, node]));
  return [...leases].flatMap((lease) => {
    const record = holderRecordOf(lease);
    if (record === undefined) return [];
    const hasNode = isOfNode(record, byName.get(record.node));
    const { renewTime = "", leaseDurationSeconds = 0 } = nodeLeases.get(record.node)?.spec ?? {};
    // A restore creates the record, and brings back a Lease that may not have expired yet.
    const isOfThePast =
      record.unknown !== undefined && Date.parse(renewTime) < Date.parse(lease.metadata?.creationTimestamp ?? "");
    const isResponding =
      hasNode && !isOfThePast && Math.abs(nowMs - Date.parse(renewTime)) < leaseDurationSeconds * 1_000;
    return [{ record, version: lease.metadata?.resourceVersion ?? "", hasNode, isResponding }];
  });
}

/** The pods that a silent node with a Node holds are in that Node's condition. */
export function awaitedMachineProblems(
  holders: readonly Holder[],
  servers: ReadonlySet<string>,
): readonly StatusProblem[] {
  return holders.flatMap(({ record: { node, pods, unknown }, hasNode, isResponding }): StatusProblem[] => {
    const subject = `machine/${node}` as const;
    const statement = `make sure that the machine is off, then run \`triarch host confirm-off ${node}\``;
    if (unknown !== undefined) {
      const message = `${node} has not reported its pods since the cluster was restored, so no pod of a StatefulSet or with a single-writer claim starts`;
      const pending = "wait until it has stopped the pods that the restore has undone, and upgrade it if it runs 0.6";
      if (isResponding) return [{ code: "machineAwaited", subject, message, remedy: pending }];
      const lost =
        unknown.mayBeLost && hasNode ? `\`${removalCommand(node, servers)}\` if it is gone for good` : statement;
      return [
        {
          code: "machineAwaited",
          subject,
          message,
          remedy: `start triarch there and let it reach the servers, or ${lost}`,
        },
      ];
    }
    if (hasNode) return [];
    const message = `${node} was removed, but ${listedNames(pods.map(podKeyOf))} may still run there, so no successor starts`;
    return [
      { code: "machineAwaited", subject, message, remedy: `start triarch there, which stops them, or ${statement}` },
    ];
  });
}
