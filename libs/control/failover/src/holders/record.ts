// Which machine may be running which pods that must not run twice (ADR 23). A record belongs to a machine, and outlives
// its pods and its Node.
//
// Invariants:
//  I1. A kubelet starts such a pod only after its record lists it. The API server checks that (`report.ts`).
//  I2. A pod leaves a record only on evidence: its kubelet's report, its guard's proof, or the statement that the machine
//      is off. A record without pods is deleted.
//  I3. A record that is `unknown` stands for any pod. Only a restore makes one (`after-restore.ts`).
import { guardNamespace, holderLeasePrefix, type Lease, type Node } from "@triarch/apimachinery";

export interface PodName {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
}

export interface HeldPod extends PodName {
  /** The `claimKey` of each single-writer claim that another node could mount. */
  readonly claims: readonly string[];
  /** Its guard stops it, so a proof covers it also when its object is gone. */
  readonly isFenced: boolean;
}

export interface Unknown {
  /** The operator has stated that machines are lost, and names them by deleting their Nodes or reusing their names. */
  readonly mayBeLost: boolean;
  /** The Node's out-of-service taint came back with the restore, and says nothing of the present. */
  readonly hasPastTaint: boolean;
}

export interface HolderRecord {
  /** Of the machine. For a Node that did not name its machine, it is `anyMachineOf` that node. */
  readonly id: string;
  readonly node: string;
  readonly pods: readonly HeldPod[];
  readonly unknown?: Unknown | undefined;
  /** Counts the grants, so that each changes the Lease and a delayed report cannot undo it. */
  readonly grants?: number | undefined;
}

export const holderLabel = "triarch.dev/holder";
/** On a Node: the id of the machine that runs its kubelet. */
export const holderAnnotation = "triarch.dev/holder";
/** In the kubelet's data directory: the secret from which the machine's id derives. */
export const holderKeyFile = "holder.key";
const recordAnnotation = "triarch.dev/holder-record";
const formatVersion = 1;

export function holderLeaseKey(id: string): { readonly namespace: string; readonly name: string } {
  return { namespace: guardNamespace, name: holderLeasePrefix + id };
}

export function anyMachineOf(node: string): string {
  return `of-${node}`;
}

/** @param stored the Lease that it replaces */
export function holderLease(record: HolderRecord, stored?: Lease): Lease {
  const metadata = {
    ...stored?.metadata,
    ...holderLeaseKey(record.id),
    labels: { ...stored?.metadata?.labels, [holderLabel]: "true" },
    annotations: { ...stored?.metadata?.annotations, [recordAnnotation]: JSON.stringify({ formatVersion, ...record }) },
  };
  return { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata, spec: { holderIdentity: record.node } };
}

/** @returns undefined for any other Lease. One of an unknown format or with damaged content may hold any pod. */
export function holderRecordOf(lease: Lease | undefined): HolderRecord | undefined {
  const { namespace, name = "", annotations } = lease?.metadata ?? {};
  if (namespace !== guardNamespace || !name.startsWith(holderLeasePrefix)) return undefined;
  const [id, node] = [name.slice(holderLeasePrefix.length), lease?.spec?.holderIdentity ?? ""];
  try {
    const stored = JSON.parse(annotations?.[recordAnnotation] ?? "") as HolderRecord & { formatVersion: unknown };
    const { pods, unknown, grants } = stored;
    if (stored.formatVersion === formatVersion && pods.every(({ claims }) => Array.isArray(claims)))
      return { id, node, pods, unknown, grants };
  } catch {
    // It is treated like an unknown format.
  }
  return { id, node, pods: [], unknown: { mayBeLost: false, hasPastTaint: false } };
}

export function isEmpty({ pods, unknown }: HolderRecord): boolean {
  return pods.length === 0 && unknown === undefined;
}

export function mayRunWith({ pods, unknown }: HolderRecord, claim: string): boolean {
  return unknown !== undefined || pods.some(({ claims }) => claims.includes(claim));
}

export function machineOf(node: Node): string {
  return node.metadata?.annotations?.[holderAnnotation] ?? anyMachineOf(node.metadata?.name ?? "");
}

/** False for a record of an earlier machine of that name, of which the Node's taints and its guard say nothing. */
export function isOfNode({ id, node: name }: HolderRecord, node: Node | undefined): boolean {
  return node?.metadata?.name === name && (id === machineOf(node) || id === anyMachineOf(name));
}

export function podKeyOf({ namespace, name }: Pick<PodName, "namespace" | "name">): string {
  return `${namespace}/${name}`;
}
