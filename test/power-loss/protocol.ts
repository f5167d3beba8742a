/** The JSON messages between a test and a member process, sent over the IPC channel of `fork`. */
import type { InitialMember } from "@triarch/etcd-server";

export interface MemberConfig {
  readonly name: string;
  readonly dataDir: string;
  readonly initialMembers: readonly InitialMember[];
  readonly port: number;
}

export type MemberRequest =
  | { readonly kind: "put"; readonly key: string; readonly value: string }
  | { readonly kind: "delete"; readonly key: string }
  /** Returns the store's revision once everything committed earlier has been applied on this member. */
  | { readonly kind: "barrier" }
  | { readonly kind: "hash"; readonly revision: number }
  /** Every change up to `revision`, oldest first. */
  | { readonly kind: "history"; readonly revision: number };

/** One change of one key. `mark` is `markOf` the value, or empty for a delete. */
export type Change = readonly [revision: number, key: string, mark: string];

export interface MemberResponse {
  /** For a write, its revision, or 0 if it changed nothing. For a barrier, the store's revision. */
  readonly revision?: number;
  readonly hash?: number;
  readonly changes?: readonly Change[];
}

export type MemberReport =
  | { readonly kind: "started" }
  /** The member could not start or cannot continue, and the process exits. */
  | { readonly kind: "refused" | "failed"; readonly error: string }
  | { readonly kind: "response"; readonly id: number; readonly response: MemberResponse }
  /**
   * The request was rejected or its outcome is unknown. `isBug` means that the error was not one of the store's own.
   */
  | { readonly kind: "noResponse"; readonly id: number; readonly error: string; readonly isBug: boolean };

/** A value is its write's name, `|` and padding. The mark includes the length, to detect a truncated value. */
export function markOf(value: string): string {
  return `${value.slice(0, value.indexOf("|"))}/${value.length}`;
}
