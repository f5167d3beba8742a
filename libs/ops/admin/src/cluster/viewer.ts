// Access for a user who is no administrator: the API alone, as RBAC allows, without the etcd and supervisor ports.
import { seededRng } from "@triarch/base";
import { createKubeClient, loadKubeconfig } from "@triarch/client";
import { openCluster, type ClusterConnection, type ClusterTarget } from "@triarch/cluster-api";
import type { WithPlatform } from "@triarch/platform";
import { hasFailed, OperationError } from "@triarch/reporting";

export interface Viewer extends Pick<ClusterConnection, "platform" | "connect"> {
  readonly isViewer: true;
  /** @param apiUrl without it, any server of the kubeconfig. @returns undefined if there is no response */
  readonly statusCodeOf: (path: string, apiUrl?: string) => Promise<number | undefined>;
}

/** The ClusterRole that has what `status` and `forecast` read, except Secrets. */
export const readerRole = "system:triarch:status-reader";

const probeTimeoutMs = 2_000;
/** The user is no administrator, has only a token, uses a local cluster, or reaches no supervisor's port. */
const deniedCodes = ["rejected", "missingCredentials", "unsupported", "unavailable"] as const;

/**
 * An administrator's connection if the target allows one, and else a viewer's.
 * @throws OperationError as `openCluster`, unless the API accepts the kubeconfig or a supervisor has only denied it
 */
export async function openReadable(
  target: ClusterTarget,
  { platform }: WithPlatform,
): Promise<ClusterConnection | Viewer> {
  try {
    return await openCluster(target, { platform });
  } catch (error) {
    const { kubeconfig } = target;
    if (kubeconfig === undefined || !deniedCodes.some((code) => hasFailed(error, code))) throw error;
    const viewer = await viewerOf(kubeconfig, { platform });
    const statusCode = await viewer.statusCodeOf("/api");
    if (statusCode === undefined && hasFailed(error, "unavailable")) throw error;
    if (statusCode !== 401) return viewer;
    if (hasFailed(error, "rejected")) throw error;
    throw new OperationError("rejected", `the cluster rejects the credentials of ${kubeconfig}`, {
      remedy: "they may have expired or been revoked; get a new kubeconfig from an administrator",
    });
  }
}

export async function viewerOf(kubeconfig: string, { platform }: WithPlatform): Promise<Viewer> {
  const access = await loadKubeconfig(kubeconfig, { platform });
  const clientOf = (servers: readonly string[], userAgent: string, requestTimeoutMs: number) =>
    createKubeClient(
      {
        access: { ...access, servers },
        clock: platform.clock,
        rng: seededRng(platform.process.pid),
        userAgent,
        requestTimeoutMs,
      },
      { platform },
    );
  const probe = async (path: string, apiUrl: string): Promise<number> => {
    const client = clientOf([apiUrl], "triarch-status", probeTimeoutMs);
    const signal = platform.timers.timeout(probeTimeoutMs);
    return (await client.raw({ method: "GET", path, signal }).finally(() => client.close())).statusCode;
  };
  return {
    isViewer: true,
    platform,
    // A server that hangs would take each request's whole timeout, and pass for a lost quorum.
    async connect(userAgent, timeoutMs = 10_000) {
      const statusCodes = await Promise.all(access.servers.map((url) => probe("/readyz", url).catch(() => undefined)));
      const ready = access.servers.filter((_, index) => statusCodes[index] === 200);
      return clientOf(ready.length > 0 ? ready : access.servers, userAgent, timeoutMs);
    },
    statusCodeOf: (path, apiUrl) =>
      Promise.any((apiUrl === undefined ? access.servers : [apiUrl]).map((url) => probe(path, url))).catch(
        () => undefined,
      ),
  };
}
