// Requests from a host to the servers' supervisors.
import type { PeerCertificate } from "node:tls";
import { protocolVersion, supervisorUrl, type ClusterInfo } from "@triarch/cluster-api";
import { serverCommonName } from "@triarch/host-files";
import { durationText, hasFailed, messageOf, OperationError } from "@triarch/reporting";
import { publicKeyPin, splitCertificates, successorOf } from "@triarch/pki";
import type { Platform, WithPlatform } from "@triarch/platform";
import { HttpFailure, requestJson, type JsonRequest } from "@triarch/supervisor";
import type { Logger } from "@triarch/telemetry";

/** Certificates tolerate five minutes; tokens and Leases need clocks that agree better. */
const clockSkewMaxMs = 60_000;

/** How long a join waits for the server that --join names. */
export const contactTimeoutMs = 15_000;

/** How long it waits for a rotation of the CAs. */
const rotationWaitMs = 300_000;

/** A transient failure: the server is down, is starting or has no quorum. */
export class Unavailable extends OperationError {
  constructor(message: string, options?: { readonly remedy?: string; readonly cause?: unknown }) {
    super("unavailable", message, options);
  }
}

interface DiscoveryOptions extends WithPlatform {
  /** Rejects a server that is too old to check the versions itself. A renewal of certificates does not. */
  readonly isJoin?: boolean;
  readonly now?: (() => number) | undefined;
}

/**
 * Fetches the CA without trusting the connection, and checks it against the pin. No secret is sent.
 * @returns the pinned certificate or its successor alone, so that another one appended to it is never trusted
 */
export async function discoverCa(
  apiUrl: string,
  caPin: string,
  { platform, isJoin = false, now = () => platform.clock.nowMs() }: DiscoveryOptions,
): Promise<string> {
  const info = await send<Partial<ClusterInfo>>(platform, apiUrl, "info", {
    rejectUnauthorized: false,
    timeoutMs: 5_000,
  });
  if (info.protocolVersion !== protocolVersion || info.caPem === undefined) {
    throw new OperationError(
      "unsupported",
      `${apiUrl} uses join protocol ${info.protocolVersion ?? "unknown"}, and this host uses ${protocolVersion}`,
      {
        remedy: "install the same version of triarch on both",
      },
    );
  }
  const caPem = successorOf(caPin, info.caPem, info.successions ?? []);
  if (caPem === undefined) {
    if (info.successions !== undefined && splitCertificates(info.caPem).map(publicKeyPin).includes(caPin))
      throw new Unavailable(`${apiUrl} does not use the token's CA yet, because a rotation is in progress`);
    throw new OperationError("wrongCluster", `the CA of ${apiUrl} does not match the one that the token pins`, {
      remedy: "check that the address and the token belong to the same cluster",
    });
  }
  if (isJoin && info.clientAddress === undefined) {
    throw new OperationError("unsupported", `${apiUrl} is more than one minor version behind ${platform.version}`, {
      remedy: "install the cluster's version on this host, or upgrade the cluster first",
    });
  }
  const skewMs = now() - (info.nowMs ?? 0);
  if (Math.abs(skewMs) > clockSkewMaxMs) {
    throw new OperationError(
      "clockSkew",
      `clock skew: this host is ${durationText(Math.abs(skewMs))} ${skewMs > 0 ? "ahead of" : "behind"} ${apiUrl}`,
      {
        remedy: "synchronize the clocks, for example with `timedatectl set-ntp true`",
      },
    );
  }
  return caPem;
}

/** Whether a call failed because this host could not verify the server's certificate. */
export function isCertificateFailure(error: unknown): boolean {
  const { code } = Object(error instanceof Unavailable ? error.cause : undefined) as { readonly code?: unknown };
  return typeof code === "string" && /^UNABLE_TO_|^CERT_|^SELF_SIGNED_|^PATH_LENGTH_EXCEEDED$/.test(code);
}

/** A server is identified by its common name: kubelets have serving certificates from the same CA. */
export function checkIsServer(_host: string, { subject }: PeerCertificate): Error | undefined {
  return subject.CN === serverCommonName ? undefined : new Error("it is not a server");
}

/** Calls a server, and no other host of the cluster. */
export function callServer<T>(
  server: { readonly apiUrl: string; readonly caPem: string },
  action: string,
  { platform, body, ...options }: WithPlatform & JsonRequest,
): Promise<T> {
  return send<T>(platform, server.apiUrl, action, {
    ca: server.caPem,
    body,
    timeoutMs: body === undefined ? 3_000 : 15_000,
    checkServerIdentity: checkIsServer,
    ...options,
  });
}

/** Tries each URL until one is available. */
export async function firstAvailable<T>(apiUrls: readonly string[], call: (apiUrl: string) => Promise<T>): Promise<T> {
  const failures: string[] = [];
  for (const apiUrl of apiUrls) {
    try {
      return await call(apiUrl);
    } catch (error) {
      if (!(error instanceof Unavailable)) throw error;
      failures.push(error.message);
    }
  }
  throw new Unavailable(failures.join("; "), {
    remedy: "start a majority of the servers, or pass --join with the address of one",
  });
}

/** Repeats `attempt` while it throws `Unavailable`, and reports the first such failure. */
export async function whenAvailable<T>(
  platform: Platform,
  { timeoutMs, signal, logger }: { readonly timeoutMs: number; readonly signal: AbortSignal; readonly logger: Logger },
  attempt: () => Promise<T>,
): Promise<T> {
  const deadlineMs = platform.clock.monotonicMs() + timeoutMs;
  for (let failures = 0; ; failures += 1) {
    signal.throwIfAborted();
    try {
      return await attempt();
    } catch (error) {
      const isRotating = hasFailed(error, "unfinished");
      if (!(isRotating || error instanceof Unavailable)) throw error;
      if (platform.clock.monotonicMs() > deadlineMs + (isRotating ? rotationWaitMs : 0)) throw error;
      if (failures === 0) logger.info({ error }, `waiting: ${messageOf(error)}`);
    }
    await platform.timers.sleep(Math.min(2_000, 200 + 50 * failures));
  }
}

async function send<T>(platform: Platform, apiUrl: string, action: string, options: JsonRequest): Promise<T> {
  const url = supervisorUrl(apiUrl);
  try {
    return await requestJson<T>(`${url}/v1/${action}`, options, { platform });
  } catch (error) {
    if (error instanceof HttpFailure && (error.statusCode < 500 || error.failure.code === "unfinished")) throw error;
    throw new Unavailable(`cannot reach the server ${apiUrl}: ${messageOf(error)}`, {
      remedy: `check that \`triarch server\` runs there with a quorum, and that its supervisor port ${new URL(url).port} is open`,
      cause: error,
    });
  }
}
