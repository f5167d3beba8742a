// One Secret in kube-system per joined host. The servers' supervisors write it, and the API server reads it to decide
// whether the host's certificates are still valid. It outlives the host, as the evidence of its removal.
//
//   joining ──confirmed──► member ──its Node is deleted──► removed ──a join with a token──► joining
import { parseUntrustedJson } from "@triarch/base";
import type { CertificateSubject } from "./authenticate.ts";
import { nodeNameOf } from "./user.ts";

export const hostRecordType = "triarch.dev/host";
const unitPrefix = "triarch-host:";

export interface HostRecord {
  readonly name: string;
  readonly role: "server" | "agent";
  readonly address: string;
  /** When the host last reported from another address, which it could not have yet. Another host may take `address`. */
  readonly leftAddressAtMs?: number | undefined;
  /** Empty if the host has no secret, as the first server has none. */
  readonly secretHash: string;
  /** When the join began; absent once it is confirmed. */
  readonly joiningSinceMs?: number | undefined;
  /** The token with which it joined. */
  readonly tokenId?: string | undefined;
  /** Certificates have been signed for it. */
  readonly certified?: true | undefined;
  /** Its Node waited for a host before the join, as after a move. Absent once the join is confirmed. */
  readonly adoptsNode?: true | undefined;
  /** Another host had this name before. */
  readonly replaced?: true | undefined;
  /**
   * The UID of the only Node that keeps the host a member, or empty if none does. In 0.2.0 it is absent, and any does.
   */
  readonly nodeUid?: string | undefined;
  /** A server's extra names and addresses in the API's certificate. */
  readonly apiNames?: readonly string[] | undefined;
}

/** The name of a host's Secret in kube-system. */
export function hostRecordName(host: string): string {
  return `triarch-host-${host}`;
}

/** The `data` of a host's Secret. */
export function encodeHostRecord(record: HostRecord): { readonly host: string } {
  return { host: btoa(JSON.stringify(record)) };
}

/**
 * @param encoded the Secret's `data.host`
 * @returns undefined if it is not a valid record
 */
export function decodeHostRecord(encoded: string | undefined): HostRecord | undefined {
  try {
    const record = parseUntrustedJson(atob(encoded ?? "")) as HostRecord;
    const required = [record.name, record.role, record.address, record.secretHash];
    return required.every((field) => typeof field === "string") ? record : undefined;
  } catch {
    return undefined;
  }
}

/** The record of a host that must never be a member again, whatever its role was. */
export function revokedRecord(record: HostRecord): HostRecord {
  return { ...record, role: "agent", joiningSinceMs: undefined, nodeUid: "", apiNames: undefined };
}

/**
 * A server is removed with its store member, not with its Node.
 *
 * @param nodeUid the UID of the Node with the host's name, or undefined if there is none
 */
export function isHostRemoved(record: HostRecord, nodeUid: string | undefined): boolean {
  if (record.role === "server" || record.joiningSinceMs !== undefined) return false;
  return nodeUid === undefined || (record.nodeUid !== undefined && record.nodeUid !== nodeUid);
}

/** The organizational unit (OU) that binds a certificate to this host, and not to a later one of the same name. */
export function hostUnit({ name, secretHash }: Pick<HostRecord, "name" | "secretHash">): string {
  return `${unitPrefix}${name}:${secretHash.slice(0, 32)}`;
}

/** The host that a certificate belongs to. A kubelet's certificate from 0.2.0 names its host but has no unit. */
export interface CertificateHost {
  readonly name: string;
  readonly unit: string | undefined;
}

export function hostOfCertificate(subject: CertificateSubject): CertificateHost | undefined {
  const unit = subject.organizationalUnits?.find((candidate) => candidate.startsWith(unitPrefix));
  const name = nodeNameOf({ name: subject.commonName, uid: "", groups: subject.organizations }) ?? unit?.split(":")[1];
  return name === undefined ? undefined : { name, unit };
}

/**
 * Whether the certificate belongs to a removed host, to an earlier host of the record's name, or to a join whose record
 * is gone, as after a restore that knew no later state. A Node of that name is no evidence: it may be another host's.
 * Servers and kubelets that did not join through triarch have no unit, and need no record.
 */
export function isCertificateRevoked(
  host: CertificateHost,
  record: HostRecord | undefined,
  nodeUid: string | undefined,
): boolean {
  if (record === undefined) return host.unit !== undefined;
  if (isHostRemoved(record, nodeUid)) return true;
  if (host.unit !== undefined) return host.unit !== hostUnit(record);
  return record.role === "agent" && record.replaced === true;
}
