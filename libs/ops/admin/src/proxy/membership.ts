// Learns the current servers with no more than a user's kubeconfig.
import type { EndpointSlice } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { createKubeClient, resourceRefs, type ClusterAccess } from "@triarch/client";
import type { ClusterInfo } from "@triarch/cluster-api";
import { callServer } from "@triarch/host";
import { hostPort } from "@triarch/plans";
import type { Platform } from "@triarch/platform";

const timeoutMs = 3_000;

/**
 * From a server's supervisor, which needs no permission. Where that port is closed, from the `kubernetes` Service.
 * @returns API URLs, at least one
 * @throws Error if neither source responds
 */
export async function fetchMembers(
  platform: Platform,
  access: ClusterAccess,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const members = await fromSupervisors(platform, access, signal).catch(() => fromEndpoints(platform, access, signal));
  if (members.length === 0) throw new Error("the kubernetes Service has no endpoints");
  return members;
}

/**
 * An address of the kubeconfig that has never been a member's stays: it may be a load balancer, or the public address
 * of a server that knows only its private one.
 */
export function backendsOf(
  configured: readonly string[],
  members: { readonly current: readonly string[]; readonly everSeen: ReadonlySet<string> },
): readonly string[] {
  return [...new Set([...members.current, ...configured.filter((url) => !members.everSeen.has(url))])];
}

async function fromSupervisors(
  platform: Platform,
  { servers, caPem }: ClusterAccess,
  signal: AbortSignal,
): Promise<readonly string[]> {
  if (caPem === undefined) throw new Error("the kubeconfig has no CA");
  for (const apiUrl of servers) {
    const request = callServer<ClusterInfo>({ apiUrl, caPem }, "info", { signal, timeoutMs, platform });
    const members = (await request.catch(() => undefined))?.servers ?? [];
    if (members.length > 0) return members.map((member) => member.apiUrl);
  }
  throw new Error("no supervisor with a quorum responds");
}

async function fromEndpoints(
  platform: Platform,
  access: ClusterAccess,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const parts = { clock: platform.clock, rng: seededRng(platform.process.pid) };
  const client = createKubeClient(
    { ...parts, access, userAgent: "triarch-proxy", requestTimeoutMs: timeoutMs },
    { platform },
  );
  try {
    const key = { namespace: "default", name: "kubernetes" };
    const { endpoints, ports } = await client.get<EndpointSlice>(resourceRefs.endpointSlices, key, { signal });
    const addresses = (endpoints ?? []).flatMap((endpoint) => endpoint.addresses ?? []);
    return addresses.map((address) => `https://${hostPort(address, ports?.[0]?.port ?? 443)}`);
  } finally {
    await client.close();
  }
}
