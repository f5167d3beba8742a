// The join protocol: JSON over HTTPS on a server's supervisor port. The Kubernetes API cannot carry it, because a host
// must be able to renew certificates that have already expired.
import type { HostPlace } from "@triarch/apimachinery";
import { bootstrappersGroup, parseBootstrapToken, type BootstrapToken } from "@triarch/auth";
import type { HostRole, Incarnation, ServerEndpoint, SettingName, Settings } from "@triarch/plans";
import type { Succession } from "@triarch/pki";

export const protocolVersion = 1;

/** GET /v1/info needs no credentials. */
export interface ClusterInfo {
  readonly protocolVersion: number;
  readonly caPem: string;
  /** Leads from earlier CAs to the current one. */
  readonly successions?: readonly Succession[] | undefined;
  readonly nowMs: number;
  /** From where the request has come. A server that does not send it is too old to join. */
  readonly clientAddress?: string | undefined;
  /** 0.6.0 sends neither. `isServing`: its member has been started. */
  readonly clusterId?: string | undefined;
  readonly isServing?: boolean | undefined;
  /** Empty unless this server has just read the list from a quorum. */
  readonly servers: readonly ServerEndpoint[];
}

/** Authenticates POST /v1/sign, /v1/finish and /v1/abort. */
export interface HostCredentials {
  readonly name: string;
  readonly secret: string;
}

/** POST /v1/join reserves the name for the holder of `secret`. It may be repeated. */
export interface JoinRequest extends HostCredentials {
  readonly token: string;
  readonly role: HostRole;
  readonly address: string;
  /** A server's `--tls-san` values. */
  readonly apiNames?: readonly string[];
  /** Of triarch. 0.6.0 does not send it. */
  readonly version?: string | undefined;
  /** The newest format of keyring.json that it reads. */
  readonly keyringVersion?: number | undefined;
}

export interface JoinResponse {
  readonly clusterId: string;
  readonly settings: Settings;
  readonly servers: readonly ServerEndpoint[];
  readonly incarnation: Incarnation;
  /** The servers that have a private address. */
  readonly serverPlaces?: readonly HostPlace[] | undefined;
  /** Files of the pki folder by name. An agent gets only the CA certificate. */
  readonly pki: Readonly<Record<string, string>>;
  /** Servers only: the base64 content of the files that settings name. */
  readonly files: { readonly [Name in SettingName]?: readonly string[] };
}

/** The response to POST /v1/sign, whose `csrs` are in the order of `workerIdentities`. */
export interface SignResponse {
  readonly caPem: string;
  readonly certificates: readonly string[];
}

/** A bootstrap token and the SHA-256 of the cluster CA's public key. */
export interface JoinToken {
  readonly caPin: string;
  readonly bootstrap: BootstrapToken;
}

/** `triarch1:PIN:ID.SECRET`. */
export function formatJoinToken({ caPin, bootstrap }: JoinToken): string {
  return `triarch1:${caPin}:${bootstrap.token}`;
}

/** @returns undefined if the string is not a complete token */
export function parseJoinToken(token: string): JoinToken | undefined {
  const [, caPin = "", rest = ""] = /^triarch1:([0-9a-f]{64}):(.+)$/.exec(token.trim()) ?? [];
  const bootstrap = parseBootstrapToken(rest);
  return bootstrap && { caPin, bootstrap };
}

/** The key of a token's Secret that limits it to one host name. */
export const tokenHostKey = "triarch-host";

/** The group that lets a bootstrap token join a host in this role. */
export function joinGroup(role: HostRole): string {
  return `${bootstrappersGroup}:triarch:${role}`;
}

/** A host's supervisor listens on the port after the API port. */
export function supervisorUrl(apiUrl: string): string {
  const { hostname, port } = new URL(apiUrl);
  return `https://${hostname}:${Number(port || 443) + 1}`;
}
