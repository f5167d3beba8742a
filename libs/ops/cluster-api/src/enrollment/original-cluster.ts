// Finds out whether the cluster that a backup is of still runs. Only a server of that cluster with a quorum counts: one
// without a quorum acknowledges no write, and another cluster may have been given an old address.
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import type { PeerCertificate } from "node:tls";
import { serverCommonName, type OriginalCluster } from "@triarch/host-files";
import { publicKeyPin, splitCertificates, successorOf } from "@triarch/pki";
import type { Abortable, Platform, WithPlatform } from "@triarch/platform";
import { requestJson } from "@triarch/supervisor";
import { supervisorUrl, type ClusterInfo } from "./protocol.ts";

/** For each request. A machine that is off often drops packets, so this is what a rebuild waits. */
const probeTimeoutMs = 3_000;
/** A server that runs its member without a quorum may be starting or electing a leader, and is given this long. */
const electionMsMax = 8_000;
const retryMs = 500;

type Finding = "serving" | "noQuorum" | "absent";

/** Sends no credential. @returns the API URL of a server that has a quorum, or of the virtual IP */
export async function findLivingServer(
  original: OriginalCluster,
  { platform, signal }: WithPlatform & Abortable,
): Promise<string | undefined> {
  const found = new AbortController();
  const ended = AbortSignal.any([found.signal, ...(signal === undefined ? [] : [signal])]);
  const deadlineMs = platform.clock.monotonicMs() + electionMsMax;
  const watch = async (apiUrl: string): Promise<string> => {
    for (;;) {
      const finding = await probe(platform, original, apiUrl, ended);
      if (finding === "serving") return apiUrl;
      if (finding === "absent" || platform.clock.monotonicMs() >= deadlineMs) throw new Error(finding);
      await platform.timers.sleep(retryMs, { signal: ended });
    }
  };
  const living = await Promise.any(original.apiUrls.map(watch)).catch(() => undefined);
  found.abort();
  signal?.throwIfAborted();
  return living;
}

async function probe(
  platform: Platform,
  original: OriginalCluster,
  apiUrl: string,
  signal: AbortSignal,
): Promise<Finding> {
  // The API decides where a firewall closes the supervisor's port, or the supervisor hangs.
  const readiness = readyzStatus(platform, apiUrl, original.caPem, signal).catch(() => undefined);
  try {
    const options = { rejectUnauthorized: false, timeoutMs: probeTimeoutMs, signal };
    const info = await requestJson<ClusterInfo>(`${supervisorUrl(apiUrl)}/v1/info`, options, { platform });
    if (!isOriginal(original, info)) return "absent";
    if (info.servers.length > 0) return "serving";
    if (info.isServing === false) return "absent";
    return (await readiness) === 200 ? "serving" : "noQuorum";
  } catch {
    // Without anonymous access the quorum is unknown, and a server that responds counts as having one.
    const statusCode = await readiness;
    return statusCode === 200 || statusCode === 401 ? "serving" : "absent";
  }
}

/** The ids decide if both are known, because two clusters can share their CAs, and a cluster can get new ones. */
function isOriginal({ clusterId, caPem }: OriginalCluster, info: ClusterInfo): boolean {
  if (clusterId !== undefined && info.clusterId !== undefined) return clusterId === info.clusterId;
  return splitCertificates(caPem)
    .map(publicKeyPin)
    .some((pin) => successorOf(pin, info.caPem, info.successions ?? []) !== undefined);
}

/** /readyz needs a quorum. @throws Error unless a server with a certificate from these CAs responds */
async function readyzStatus(
  platform: Platform,
  apiUrl: string,
  caPem: string,
  signal: AbortSignal,
): Promise<number | undefined> {
  if (caPem === "") return undefined;
  const request = platform.network
    .request(`${apiUrl}/readyz`, {
      agent: false,
      ca: caPem,
      allowPartialTrustChain: true,
      checkServerIdentity: (_host: string, { subject }: PeerCertificate) =>
        subject.CN === serverCommonName ? undefined : new Error("it is not a server"),
      signal: AbortSignal.any([signal, platform.timers.timeout(probeTimeoutMs)]),
    })
    .on("error", () => undefined)
    .end();
  try {
    const [response] = (await once(request, "response")) as [IncomingMessage];
    return response.statusCode;
  } finally {
    request.destroy();
  }
}
