// What a node's guard writes to its Lease at each renewal, and what the controller adds when the guard has gone silent.
import { guardLeaseName, guardNamespace, type Lease } from "@triarch/apimachinery";

/** "Unless I renew within `leaseMs`, or too few of these witnesses remain, my pods have stopped `stopMs` later." */
export interface Commitment {
  /** What a witness releases. A commitment without it proves nothing. */
  readonly id?: string;
  /** No other node learns it until the pods have stopped. */
  readonly token?: string;
  /** Nodes of the roster that are no witnesses, because the guard does not reach them. */
  readonly excluded?: readonly string[];
  /** The witnesses are the runs of this roster and generation. */
  readonly rosterId: string;
  readonly generation: number;
  readonly witnessesNeeded: number;
  readonly leaseMs: number;
  readonly stopMs: number;
  /** The uids of pods that keep running, although a new owner or an edit could make them fenced. */
  readonly kept: readonly string[];
  /** The uids of the pods that it stops, without any that have only just arrived. */
  readonly fenced?: readonly string[] | undefined;
}

export type Release = readonly [node: string, commitmentId: string];

export type Verdict =
  /** It holds until the kubelet's Lease has another `renewTime`. */
  | { readonly kind: "fenced"; readonly kubeletRenewTime?: string | undefined }
  | { readonly kind: "noProof"; readonly reason: string };

/** "gone": it was open, and is silent. "silent": it has never responded. "refused" stays until the port is open again. */
export type PortState = "open" | "refused" | "gone" | "silent";

export interface GuardRecord {
  readonly node: string;
  /** Changes whenever the guard may have given a release that `released` lacks. Absent while the guard is stopped. */
  readonly run?: string | undefined;
  /** Grows by one with each write of the guard. */
  readonly renewal: number;
  /** Where the guard serves the other guards. */
  readonly port: number;
  readonly commitment?: Commitment | undefined;
  /** Why there is no commitment. */
  readonly obstacle?: string | undefined;
  /** The commitments that it has released in this run. Without the list it cannot testify. */
  readonly released?: readonly Release[] | undefined;
  /** For this long, `released` has also had every commitment that it has deferred. Absent counts as 0. */
  readonly ledgerAgeMs?: number | undefined;
  /** The tokens of other nodes that have stopped their pods. */
  readonly tokens?: readonly string[] | undefined;
  /** By node: what its knocks at its neighbours have found. */
  readonly ports?: Readonly<Record<string, PortState>> | undefined;
  /** Neighbours whose guards do not respond to it. */
  readonly unreached?: readonly string[] | undefined;
  /** Nodes that knock at this guard's port, and have recently got through. */
  readonly callers?: readonly string[] | undefined;
  /** The pods that would wait for this machine, and the first few of their names. */
  readonly local?: { readonly count: number; readonly names: readonly string[] } | undefined;
  readonly verdict?: Verdict | undefined;
}

export const guardLabel = "triarch.dev/guard";
const annotation = "triarch.dev/guard-record";
const formatVersion = 1;
const runLengthMax = 64;
export const textLengthMax = 300;

export function withGuardRecord(lease: Lease, record: GuardRecord): Lease {
  const { metadata } = lease;
  const annotations = { ...metadata?.annotations, [annotation]: JSON.stringify({ formatVersion, ...record }) };
  return { ...lease, metadata: { ...metadata, labels: { ...metadata?.labels, [guardLabel]: "true" }, annotations } };
}

/** A node writes it, so nothing in it is trusted. @returns undefined for any other Lease, format or content */
export function guardRecordOf(lease: Lease | undefined): GuardRecord | undefined {
  try {
    const { formatVersion: version, ...record } = JSON.parse(
      lease?.metadata?.annotations?.[annotation] ?? "",
    ) as GuardRecord & { formatVersion: unknown };
    const isOwn = lease?.metadata?.namespace === guardNamespace && lease.metadata.name === guardLeaseName(record.node);
    return version === formatVersion && isOwn && isValid(record) && hasValidLists(record) ? record : undefined;
  } catch {
    return undefined;
  }
}

function isValid(record: GuardRecord): boolean {
  const { node, run = "", renewal, port, commitment, obstacle = "", verdict, ledgerAgeMs = 0 } = record;
  const texts = [node, obstacle, verdict?.kind === "noProof" ? verdict.reason : ""];
  if (!isText(run, runLengthMax) || !texts.every((text) => isText(text, textLengthMax))) return false;
  if (!isCount(renewal) || !isCount(port) || port > 65_535 || !Number.isFinite(ledgerAgeMs)) return false;
  if (commitment === undefined) return true;
  const { rosterId, generation, witnessesNeeded, leaseMs, stopMs, kept } = commitment;
  return (
    isText(rosterId, runLengthMax) &&
    [generation, witnessesNeeded, leaseMs, stopMs].every(isCount) &&
    Array.isArray(kept)
  );
}

function hasValidLists(record: GuardRecord): boolean {
  const { commitment, released = [], tokens = [], ports = {}, unreached = [], callers = [] } = record;
  const { id = "", token = "", excluded = [], fenced = [] } = commitment ?? {};
  const { count = 1, names = [] } = record.local ?? {};
  const lists = [[id, token], excluded, fenced, tokens, Object.values(ports), unreached, callers, names, ...released];
  return (
    isCount(count) &&
    Array.isArray(released) &&
    lists.every((list) => Array.isArray(list) && list.every((text) => isText(text, textLengthMax)))
  );
}

function isText(text: unknown, lengthMax: number): boolean {
  return typeof text === "string" && text.length <= lengthMax;
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value > 0;
}
