// The NodePool object, and the policy that its spec amounts to once the defaults are filled in.
import { labelKey, labelValue, type Labels, type ObjectMeta, type Taint } from "@triarch/apimachinery";
import { parseDurationMs } from "@triarch/base";

export const poolLabel = "triarch.dev/pool";
export const zoneLabel = "topology.kubernetes.io/zone";
export const hostnameLabel = "kubernetes.io/hostname";

export interface NodePool {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata: ObjectMeta & { readonly name: string };
  readonly spec: NodePoolSpec;
  readonly status?: NodePoolStatus;
}

export interface NodePoolSpec {
  /** Either a fixed size, or both bounds. */
  readonly size?: number;
  readonly minSize?: number;
  readonly maxSize?: number;
  readonly provider: ProviderSpec;
  readonly labels?: Labels;
  readonly taints?: readonly Taint[];
  readonly zones?: readonly string[];
  readonly maxReplacements?: number;
  readonly replaceAfter?: string;
  readonly joinTimeout?: string;
  readonly idleAfter?: string;
  readonly drainTimeout?: string;
}

export interface ProviderSpec {
  readonly type: "local" | "exec";
  /** For `exec`: the folder in each server's `providers-dir`. */
  readonly name?: string;
  readonly parameters?: Readonly<Record<string, string>>;
  /** For one call of the provider. */
  readonly timeout?: string;
}

/**
 * - `Creating`: recorded before the provider is called, so that no machine exists without a record.
 * - `Abandoned`: the create call failed or its result is unknown. The machine may still appear.
 * - `Unknown`: the provider lists it, but the pool has no record of it, as after a restore.
 */
export type MachinePhase =
  "Creating" | "Joining" | "Ready" | "NotReady" | "Draining" | "Abandoned" | "Unknown" | "Deleting";

export interface PoolMachine {
  readonly name: string;
  readonly zone?: string | undefined;
  readonly phase: MachinePhase;
  readonly message?: string | undefined;
  /** The public part of its join token, until that is deleted. */
  readonly tokenId?: string | undefined;
  /** It is drained because it is idle. If that takes too long, it returns to service. */
  readonly isIdle?: true | undefined;
  /** The pool cordoned it, and must undo that. */
  readonly mustUncordon?: true | undefined;
  /** The pool would remove it, but it has the only copy of these claims, each as `namespace/name`, or of the files described. */
  readonly keptFor?: readonly string[] | undefined;
}

/** It is dead and kept for its claims. Another machine takes its place. */
export function isSetAside({ phase, keptFor }: PoolMachine): boolean {
  return phase === "NotReady" && keptFor !== undefined;
}

/** What a new machine of the pool will look like, as learned from one that is ready. */
export interface NodeTemplate {
  readonly labels: Labels;
  readonly allocatable: Readonly<Record<string, string>>;
}

export interface NodePoolStatus {
  readonly observedGeneration?: number | undefined;
  /** The size that the pool aims at, within its bounds. */
  readonly desired: number;
  readonly ready: number;
  readonly state: "Ready" | "Progressing" | "Paused" | "Failing" | "Deleting";
  readonly message: string;
  readonly machines: readonly PoolMachine[];
  readonly template?: NodeTemplate | undefined;
}

export interface PoolPolicy {
  readonly minSize: number;
  readonly maxSize: number;
  readonly zones: readonly string[];
  readonly replacementsMax: number;
  readonly replaceAfterMs: number;
  readonly joinTimeoutMs: number;
  readonly idleAfterMs: number;
  readonly drainTimeoutMs: number;
  readonly providerTimeoutMs: number;
}

const poolDefaults = {
  maxReplacements: 1,
  replaceAfter: "5m",
  joinTimeout: "15m",
  idleAfter: "10m",
  drainTimeout: "10m",
  providerTimeout: "5m",
} as const;

/** A pool that is being deleted has the size 0. */
export function poolPolicy({ metadata, spec }: NodePool): PoolPolicy {
  const ms = (given: string | undefined, byDefault: string): number => parseDurationMs(given ?? byDefault) ?? Infinity;
  const size = metadata.deletionTimestamp === undefined ? spec.size : 0;
  return {
    minSize: size ?? spec.minSize ?? 0,
    maxSize: size ?? spec.maxSize ?? 0,
    zones: spec.zones ?? [],
    replacementsMax: spec.maxReplacements ?? poolDefaults.maxReplacements,
    replaceAfterMs: ms(spec.replaceAfter, poolDefaults.replaceAfter),
    joinTimeoutMs: ms(spec.joinTimeout, poolDefaults.joinTimeout),
    idleAfterMs: ms(spec.idleAfter, poolDefaults.idleAfter),
    drainTimeoutMs: ms(spec.drainTimeout, poolDefaults.drainTimeout),
    providerTimeoutMs: ms(spec.provider.timeout, poolDefaults.providerTimeout),
  };
}

/** What the object's schema cannot validate. @returns the first problem */
export function specProblem({ labels = {}, taints = [] }: NodePoolSpec): string | undefined {
  const pairs = [
    ...Object.entries(labels).map(([key, value]) => ({ field: "labels", key, value })),
    ...taints.map(({ key, value = "" }) => ({ field: "taints", key, value })),
  ];
  for (const { field, key, value } of pairs) {
    const [problem] = [...labelKey(key), ...labelValue(value)];
    if (problem !== undefined) return `spec.${field}: ${JSON.stringify(key)}: ${problem}`;
  }
  const reserved = [poolLabel, zoneLabel, hostnameLabel].find((key) => key in labels);
  return reserved && `spec.labels: the pool sets ${reserved} itself`;
}

/** The labels that the pool keeps on the Node of a machine. */
export function machineLabels({ metadata, spec }: NodePool, zone: string | undefined): Labels {
  return { ...spec.labels, [poolLabel]: metadata.name, ...(zone !== undefined && { [zoneLabel]: zone }) };
}

/** Names contain the cluster's id, so that two clusters in one cloud account never claim each other's machines. */
export function machinePrefix(poolName: string, clusterId: string): string {
  return `${poolName}-${clusterId}-`;
}

export function isMachineName(name: string, prefix: string): boolean {
  return name.startsWith(prefix) && /^[a-z0-9]{5}$/.test(name.slice(prefix.length));
}

/**
 * The machines of the status that this pool can have created. Another writer may have added others, and a restore into
 * another cluster brings the original's: those must never be drained or deleted.
 */
export function ownMachines({ metadata, status }: NodePool, clusterId: string): readonly PoolMachine[] {
  const prefix = machinePrefix(metadata.name, clusterId);
  return (status?.machines ?? [])
    .filter(({ name }) => typeof name === "string" && isMachineName(name, prefix))
    .map((machine) => ({
      ...machine,
      zone: labelValue(String(machine.zone)).length === 0 ? machine.zone : undefined,
      tokenId: /^[a-z0-9]{6}$/.test(machine.tokenId ?? "") ? machine.tokenId : undefined,
    }));
}
