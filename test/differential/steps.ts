// A program is one client's sequence of steps. It contains nothing absolute: revisions are relative to the store's
// state when the step runs, and leases are named by the order in which they were granted. The same program therefore
// runs on any store at any time, and keeps its meaning when it is shrunk.
import { utf8Text } from "@triarch/base";
import type { UnaryName } from "../support/etcd/rpc.ts";

/** A placeholder for a revision: `from` less `minus`. Only an `absolute` one can be negative. */
export interface RevisionMark {
  readonly from: "current" | "compacted" | "absolute";
  readonly minus: number;
}

/** A placeholder for the nth known lease, modulo their number, or for an unused id if there is none. */
export interface LeaseMark {
  readonly leaseSlot: number;
}

/** A request with marks in place of revisions and lease ids; fields left out are zero. */
export type Drawn = Readonly<Record<string, unknown>>;

export type Step =
  | {
      readonly kind: "call";
      readonly method: UnaryName;
      readonly request: Drawn;
      /** The user, logged in with the password `passwordOfAll`. `invalidTokenUser` sends an invalid token instead. */
      readonly as?: string;
    }
  /** Renews a lease over its own stream. */
  | { readonly kind: "renew"; readonly lease: LeaseMark | bigint }
  /** Opens a watcher on one of the program's watch streams. */
  | { readonly kind: "watch"; readonly stream: number; readonly request: Drawn }
  /** Cancels the nth open watcher of the stream, or an unused id. */
  | { readonly kind: "cancel"; readonly stream: number; readonly watcher: number | "unknown" }
  | { readonly kind: "progress"; readonly stream: number }
  /** Waits until every watcher has received all of its events. */
  | { readonly kind: "settle" };

export type Program = readonly Step[];

export const invalidTokenUser = "nobody";
export const passwordOfAll = "secret";
/** Watch streams of one program. */
export const streamCount = 2;
/** An id that no lease has. */
export const unknownLease = 7_777_777n;

export function isRevisionMark(value: unknown): value is RevisionMark {
  return typeof value === "object" && value !== null && "from" in value && "minus" in value;
}

export function isLeaseMark(value: unknown): value is LeaseMark {
  return typeof value === "object" && value !== null && "leaseSlot" in value;
}

/** Formats a step completely, as one readable line. */
export function stepText(step: Step): string {
  return JSON.stringify(step, (_name, value: unknown) => {
    if (value instanceof Uint8Array) return bytesText(value);
    if (isRevisionMark(value)) return value.from === "absolute" ? -value.minus : `${value.from}-${value.minus}`;
    if (isLeaseMark(value)) return `lease#${value.leaseSlot}`;
    return typeof value === "bigint" ? value.toString() : value;
  });
}

const bytesShownMax = 64;

/** Printable text as it is, other bytes as hexadecimal, long ones by length and first bytes. */
export function bytesText(bytes: Uint8Array): string {
  if (bytes.length > bytesShownMax) return `${bytes.length} bytes ${bytes.subarray(0, 8).toHex()}`;
  return bytes.every((byte) => byte >= 0x20 && byte < 0x7f) ? utf8Text(bytes) : `0x${bytes.toHex()}`;
}
