// Requests to a server's supervisor port with a client certificate: that of an administrator, a server or a kubelet.
import type { ClientTls } from "@triarch/host-files";
import type { HostOrders, HostReport, Incarnation, Peer, SettingsTarget } from "@triarch/plans";
import type { HostStatus } from "@triarch/cluster-api";
import type { WithPlatform } from "@triarch/platform";
import { callServer } from "../join/join-client.ts";
import type { PeerNews } from "../machine/machine.ts";

export const peerTimeoutMs = 2_000;

/** POST /v1/peers. An administrator who only reads sends neither field. */
export interface PeersRequest {
  /** A server describes itself. */
  readonly peer?: Peer & Pick<HostReport, "version">;
  /** That server has learned that a restore has not admitted it. */
  readonly isSuperseded?: boolean;
  /** An agent passes on the incarnation that it knows, and its status. */
  readonly agent?: {
    readonly incarnation: Incarnation;
    readonly status: HostStatus | undefined;
    readonly revocations?: readonly string[] | undefined;
    /** The last one that it has received. */
    readonly historyMark?: string | undefined;
  };
}

export interface PeersResponse {
  /** Absent in the first moments of a supervisor. */
  readonly report?: HostReport | undefined;
  /** For an agent. */
  readonly target?: SettingsTarget | undefined;
  readonly orders?: HostOrders | undefined;
  readonly trust?: PeerNews["trust"];
  readonly historyMark?: string | undefined;
  /** Also without a quorum. */
  readonly revoked?: readonly string[] | undefined;
}

/** POST /v1/files stores `content`, or returns the content of `digest`. An agent may read only that of private-registry. */
export interface FilesMessage {
  readonly digest?: string;
  /** Base64. */
  readonly content?: string;
}

/** @throws OperationError "unavailable" */
export function callPeer<T>(
  apiUrl: string,
  tls: ClientTls,
  action: string,
  body: object,
  { platform, timeoutMs = peerTimeoutMs }: WithPlatform & { readonly timeoutMs?: number | undefined },
): Promise<T> {
  return callServer<T>({ apiUrl, caPem: tls.caPem }, action, {
    body,
    cert: tls.certificatePem,
    key: tls.keyPem,
    timeoutMs,
    platform,
  });
}
