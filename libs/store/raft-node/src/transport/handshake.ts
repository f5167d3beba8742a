/**
 * The peer handshake. The dialer sends its cluster id, its member id and the id of the member that it wants to reach.
 * The listener responds with its own identity and, if it rejects the connection, the reason. Both sides log a
 * rejection. With TLS, both sides also present a certificate signed by the peer CA.
 */
import { utf8, utf8Text, parseUntrustedJson } from "@triarch/base";
import type { MemberId } from "@triarch/raft";
import { DecodeError } from "../codec/varint.ts";
import type { HistorySummary } from "../history/evidence.ts";
import { parseSummary } from "../history/parse.ts";
import { negotiateVersion, versionSkewMessage, type VersionRange } from "./protocol-version.ts";

/**
 * - `control`: votes, heartbeats and acknowledgements.
 * - `bulk`: appends and proposals.
 * - `snapshot`: the dialer sends one snapshot, then the connection closes.
 * - `state`: the dialer requests a snapshot.
 */
export type ConnectionKind = "control" | "bulk" | "snapshot" | "state";
const connectionKinds: readonly string[] = ["control", "bulk", "snapshot", "state"] satisfies ConnectionKind[];

export interface Identity {
  readonly clusterId: bigint;
  readonly memberId: MemberId;
}

export interface Hello extends Identity, VersionRange {
  /** The member's log has never seen a leader. */
  readonly fresh?: boolean;
  /** Absent on temporary connections. */
  readonly history?: HistorySummary | undefined;
  readonly to: MemberId;
  readonly kind: ConnectionKind;
}

/** The response to a hello. An empty `refusal` means that the connection is accepted. */
export interface HelloResponse extends Identity {
  readonly version: number;
  readonly refusal: string;
  /** The dialer was removed from the cluster and should not retry with any member. */
  readonly removed: boolean;
  /** The dialer has run in this cluster before but has lost its log, and with it its vote. */
  readonly lostLog?: boolean;
  /** The responder's log has never seen a leader. */
  readonly fresh?: boolean;
  /** Also present if it is the reason of the refusal. */
  readonly history?: HistorySummary | undefined;
  /** The responder's `RaftNodeOptions.applicationVersion`. Absent before 0.6.0. */
  readonly applicationVersion?: number | undefined;
}

/** The transport's part in noticing reverted disks. No message passes between members before both have compared. */
export interface HistoryExchange {
  summaryFor(peer: MemberId): HistorySummary;
  /** May stop this member. @returns an empty string to accept the peer */
  rejectionReason(peer: MemberId, summary: HistorySummary | undefined): string;
  /** The payload of a ping on a control connection. */
  announcement(): Uint8Array;
  heard(peer: MemberId, announcement: Uint8Array): void;
}

export function encodeHello(hello: Hello): Uint8Array {
  return encode({ ...hello, ...identityText(hello), to: hello.to.toString() });
}

/** @throws DecodeError */
export function decodeHello(payload: Uint8Array): Hello {
  const { fields, ...rest } = decode(payload);
  const kind = fields["kind"];
  if (typeof kind !== "string" || !connectionKinds.includes(kind)) throw new DecodeError("the hello names no kind");
  const { versionMax } = fields;
  return {
    ...rest,
    ...(typeof versionMax === "number" ? { versionMax } : {}),
    to: idOf(fields["to"]),
    kind: kind as ConnectionKind,
    ...flag(fields, "fresh"),
    ...historyIn(fields),
  };
}

export function encodeHelloResponse(helloResponse: HelloResponse): Uint8Array {
  return encode({ ...helloResponse, ...identityText(helloResponse) });
}

/** @throws DecodeError */
export function decodeHelloResponse(payload: Uint8Array): HelloResponse {
  const { fields, ...rest } = decode(payload);
  const refusal = typeof fields["refusal"] === "string" ? fields["refusal"] : "";
  const isRefusal = refusal !== "";
  const { applicationVersion } = fields;
  return {
    ...rest,
    refusal,
    ...(typeof applicationVersion === "number" ? { applicationVersion } : {}),
    ...flag(fields, "fresh"),
    ...historyIn(fields),
    removed: isRefusal && fields["removed"] === true,
    ...(isRefusal ? flag(fields, "lostLog") : {}),
  };
}

export interface RemovedMembers {
  has(id: MemberId): boolean;
}

/** A member must not vote twice in a term, so one that lost its log may not rejoin under the same id. */
export function lostLogMessage(id: MemberId): string {
  return `member ${id.toString(16)} has been in this cluster and comes without its log: it must be replaced under a new id`;
}

/** @returns the reason to reject the dialer, or an empty string to accept it */
export function rejectionReason(hello: Hello, own: Identity, removed: RemovedMembers): string {
  if (negotiateVersion(hello) === undefined) return versionSkewMessage(hello);
  if (hello.clusterId !== own.clusterId) {
    return `cluster ${hello.clusterId.toString(16)} is not ${own.clusterId.toString(16)}: check addresses and cluster token`;
  }
  if (hello.to !== own.memberId) {
    return `member ${hello.to.toString(16)} was called, this is ${own.memberId.toString(16)}: check the peer URLs`;
  }
  if (hello.memberId === own.memberId) return "it has this member's own id: check its name and peer URL";
  if (removed.has(hello.memberId)) return `member ${hello.memberId.toString(16)} was removed from the cluster`;
  return "";
}

/** Copies a flag if it is true. An absent flag means false. */
function flag<N extends string>(fields: Readonly<Record<string, unknown>>, name: N): { readonly [name in N]?: true } {
  return (fields[name] === true ? { [name]: true } : {}) as { readonly [name in N]?: true };
}

function historyIn({ history }: Readonly<Record<string, unknown>>): Pick<Hello, "history"> {
  return history === undefined ? {} : { history: parseSummary(history) };
}

function identityText({ clusterId, memberId }: Identity): { clusterId: string; memberId: string } {
  return { clusterId: clusterId.toString(), memberId: memberId.toString() };
}

function encode(fields: object): Uint8Array {
  return utf8(JSON.stringify(fields));
}

function decode(payload: Uint8Array): Identity & { version: number; fields: Readonly<Record<string, unknown>> } {
  let parsed: unknown;
  try {
    parsed = parseUntrustedJson(utf8Text(payload));
  } catch (error) {
    throw new DecodeError("the handshake is not JSON: the client is not a triarch peer", { cause: error });
  }
  if (typeof parsed !== "object" || parsed === null) throw new DecodeError("the handshake is not a JSON object");
  const fields = parsed as Record<string, unknown>;
  const version = typeof fields["version"] === "number" ? fields["version"] : 0;
  return { version, clusterId: idOf(fields["clusterId"]), memberId: idOf(fields["memberId"]), fields };
}

function idOf(text: unknown): bigint {
  if (typeof text !== "string" || !/^[0-9]{1,20}$/.test(text)) throw new DecodeError("the handshake lacks an id");
  return BigInt(text);
}
