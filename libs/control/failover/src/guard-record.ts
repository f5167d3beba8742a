// What a node's guard writes to its Lease at each renewal, and what the controller adds when the guard has gone silent.
import { guardLeaseName, guardNamespace, type Lease } from "@triarch/apimachinery";

/** "Unless I renew within `leaseMs`, or too few of these witnesses remain, my pods have stopped `stopMs` later." */
export interface Commitment {
  /** The witnesses are the runs of this roster and generation. */
  readonly rosterId: string;
  readonly generation: number;
  readonly witnessesNeeded: number;
  readonly leaseMs: number;
  readonly stopMs: number;
  /** The uids of pods that keep running, although a new owner or an edit could make them fenced. */
  readonly kept: readonly string[];
}

export type Verdict =
  /** It holds until the kubelet's Lease has another `renewTime`. */
  | { readonly kind: "fenced"; readonly kubeletRenewTime?: string | undefined }
  | { readonly kind: "noProof"; readonly reason: string };

export interface GuardRecord {
  readonly node: string;
  /** Changes whenever the guard may have released another node. It never comes back. Absent: the guard has stopped. */
  readonly run?: string | undefined;
  /** Grows by one with each write of the guard. */
  readonly renewal: number;
  /** Where the guard serves the other guards. */
  readonly port: number;
  readonly commitment?: Commitment | undefined;
  /** Why there is no commitment. */
  readonly obstacle?: string | undefined;
  /** It ends the run. */
  readonly verdict?: Verdict | undefined;
}

export const guardLabel = "triarch.dev/guard";
const annotation = "triarch.dev/guard-record";
const formatVersion = 1;
const runLengthMax = 64;
const textLengthMax = 300;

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
    return version === formatVersion && isOwn && isValid(record) ? record : undefined;
  } catch {
    return undefined;
  }
}

function isValid({ node, run = "", renewal, port, commitment, obstacle = "", verdict }: GuardRecord): boolean {
  const isText = (text: unknown, lengthMax: number): boolean => typeof text === "string" && text.length <= lengthMax;
  const texts = [node, obstacle, verdict?.kind === "noProof" ? verdict.reason : ""];
  if (!isText(run, runLengthMax) || !texts.every((text) => isText(text, textLengthMax))) return false;
  if (!isCount(renewal) || !isCount(port) || port > 65_535) return false;
  if (commitment === undefined) return true;
  const { rosterId, generation, witnessesNeeded, leaseMs, stopMs, kept } = commitment;
  return (
    isText(rosterId, runLengthMax) &&
    [generation, witnessesNeeded, leaseMs, stopMs].every(isCount) &&
    Array.isArray(kept)
  );
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value > 0;
}
