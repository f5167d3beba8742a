// What one guard says to another.
import type { Witness } from "../roster.ts";

export type GuardRequest =
  /** "visit": the caller knocks at this guard's port, and reports on it. "hello": it does not. */
  | { readonly kind: "visit" | "hello" }
  | { readonly kind: "release"; readonly run: string; readonly ids: readonly string[] }
  /** The caller has stopped the pods of these commitments, and will never renew them. */
  | { readonly kind: "stopped"; readonly tokens: readonly string[] }
  /** The caller is about to exit, so a release that is needed from it must be requested now. */
  | { readonly kind: "farewell" };

export interface GuardResponse {
  readonly node: string;
  /** A response without it releases nothing. */
  readonly run?: string | undefined;
  readonly isReleased?: boolean | undefined;
  /** The release is not on its disk yet. It will not testify for one lease, even if it reboots. */
  readonly isDeferred?: boolean | undefined;
  readonly isStopping?: boolean | undefined;
  /** The ids of all commitments that can be in its Lease, if it knows them. */
  readonly liveIds?: readonly string[] | undefined;
}

/** What a witness sends while its disk lacks the release. It names the caller's run, because the end of a run is a release too. */
export function deferralOf(response: GuardResponse, request: { readonly run: string }): GuardResponse {
  return { ...response, run: request.run, isReleased: false, isDeferred: true };
}

export interface Call {
  readonly witness: Witness;
  readonly request: GuardRequest;
  readonly sentAtMs: number;
}
