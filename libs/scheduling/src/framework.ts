// What filter plugins return.
import type { NodeInfo } from "./snapshot.ts";

export interface Refusal {
  readonly reasons: readonly string[];
  /** Removing other pods could help. */
  readonly resolvable: boolean;
}

export type Filter = (info: NodeInfo) => Refusal | undefined;

export function never(reason: string): Refusal {
  return { reasons: [reason], resolvable: false };
}

export function perhaps(reason: string): Refusal {
  return { reasons: [reason], resolvable: true };
}

