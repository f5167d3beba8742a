// What the plan of one pool is given.
import type { NodePoolStatus, PoolMachine, PoolPolicy } from "./node-pool.ts";

export interface NodeFacts {
  readonly isReady: boolean;
  /** It has the pool's labels, and no longer the taint of a new node. */
  readonly isPrepared: boolean;
  readonly isCordoned: boolean;
  readonly zone: string | undefined;
}

/** The provider call that belongs to a machine's current phase. A delete succeeds only if `list` then omits the machine. */
export type CallState =
  { readonly kind: "running" | "succeeded" } | { readonly kind: "failed"; readonly message: string };

export interface PoolObservation {
  readonly policy: PoolPolicy;
  readonly isDeleting: boolean;
  readonly status: Pick<NodePoolStatus, "desired" | "machines">;
  /** Every Node of the cluster. */
  readonly nodes: ReadonlyMap<string, NodeFacts>;
  /** The pool's machines, as the provider last listed them. Undefined until this server has a list. */
  readonly listed: ReadonlySet<string> | undefined;
  /** How many more provider calls may start now. */
  readonly createsMax: number;
  /** Undefined if this server made no such call, as after a change of leader. */
  callOf(machine: PoolMachine): CallState | undefined;
  /** For how long this server has seen the machine in its current phase, by a monotonic clock. */
  ageMsOf(machine: PoolMachine): number;
  /** For draining machines: why pods remain, or "" once none does. */
  readonly drains: ReadonlyMap<string, string>;
  /** The zone of each further machine that pending pods need. */
  readonly wanted: readonly (string | undefined)[];
  /** A machine that has been idle for `idleAfter`, and whose pods fit elsewhere. */
  readonly idle: string | undefined;
  /** The machines that would be idle as well, but have claims. */
  readonly idleWithClaims: ReadonlySet<string>;
  /** By machine: the bound claims whose only copy it has, if any. */
  readonly claims: ReadonlyMap<string, readonly string[]>;
  /** Those of these machines whose volumes a drain would move to other nodes. */
  readonly movable: ReadonlySet<string>;
  newMachine(): Pick<PoolMachine, "name" | "tokenId">;
}
