import type { ServerEndpoint } from "./endpoint.ts";

/**
 * One generation of a cluster's store. Each restore or recovery begins a new one, which supersedes all earlier ones.
 */
export interface Incarnation {
  readonly clusterId: string;
  /** 0 for the store that the cluster was created with. */
  readonly number: number;
  /** The store's own cluster id, in hexadecimal. Empty for number 0. */
  readonly storeId: string;
  /** The server that was restored. */
  readonly origin?: ServerEndpoint;
  /** The servers of the superseded store that rejoin by themselves. */
  readonly admitted: readonly string[];
  /** A signature of the other fields with the cluster's CA key, so that any host may pass the incarnation on. */
  readonly signature?: string;
}

export function firstIncarnation(clusterId: string): Incarnation {
  return { clusterId, number: 0, storeId: "", admitted: [] };
}

/** Positive if `left` supersedes `right`. Of two simultaneous restores, all hosts choose the same. */
export function compareIncarnations(left: Incarnation, right: Incarnation): number {
  if (left.number !== right.number) return left.number - right.number;
  if (left.storeId === right.storeId) return 0;
  return left.storeId > right.storeId ? 1 : -1;
}

/**
 * The time orders restores on machines that know nothing of each other, such as one from an old bundle. A clock that is
 * behind still yields a number above the known one.
 */
export function nextIncarnationNumber(known: number, nowMs: number): number {
  return Math.max(known + 1, Math.floor(nowMs / 1_000));
}
