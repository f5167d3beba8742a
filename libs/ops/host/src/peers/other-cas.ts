// Explains why a server and the cluster do not accept each other. The response is not authenticated, so it only selects a
// message, and nothing in it is trusted or stored.
import type { ClusterInfo } from "@triarch/cluster-api";
import { publicKeyPin, splitCertificates } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { callServer } from "../join/join-client.ts";

/** @returns a server that has a quorum and other CAs, unless another one with a quorum shares this host's */
export async function serverWithOtherCas(
  platform: Platform,
  apiUrls: readonly string[],
  caPem: string,
): Promise<string | undefined> {
  const shares = await Promise.all(apiUrls.map((apiUrl) => sharesCas(platform, apiUrl, caPem).catch(() => undefined)));
  return shares.includes(true) ? undefined : apiUrls[shares.indexOf(false)];
}

/** @returns undefined if the server has no quorum */
async function sharesCas(platform: Platform, apiUrl: string, caPem: string): Promise<boolean | undefined> {
  const info = await callServer<ClusterInfo>({ apiUrl, caPem }, "info", { rejectUnauthorized: false, platform });
  return info.servers.length === 0 ? undefined : trustsIssuer(info.caPem, caPem);
}

/** The issuer is the first certificate of a bundle. */
function trustsIssuer(trustedPem: string, bundlePem: string): boolean {
  return splitCertificates(trustedPem).map(publicKeyPin).includes(publicKeyPin(bundlePem));
}
