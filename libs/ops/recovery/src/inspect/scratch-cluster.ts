// A disposable copy of a cluster on loopback. Only servers run, so no controller or kubelet acts on the copied objects.
import { openAdminAccess, type AdminAccess } from "@triarch/cluster-api";
import { hostPorts, isFree, newClusterSpec, requireDataDirectory } from "@triarch/host-files";
import { OperationError } from "@triarch/reporting";
import { pollUntil, type WithPlatform } from "@triarch/platform";
import type { LocalPlan } from "@triarch/host";
import { startSupervisor } from "@triarch/supervisor";

const portAttemptsMax = 20;
const readyTimeoutMs = 120_000;

/** A base port whose derived ports are all free, below the ephemeral and node port ranges. */
export async function freeBasePort(servers: number, { platform }: WithPlatform): Promise<number> {
  for (let attempt = 0; attempt < portAttemptsMax; attempt++) {
    const basePort = 25_000 + platform.random.int(4_900);
    const ports = hostPorts(
      newClusterSpec({ masters: servers, workers: 0, runtime: "hollow", basePort }, { platform }),
    );
    if ((await Promise.all(ports.map((port) => isFree(port, { platform })))).every(Boolean)) return basePort;
  }
  throw new OperationError("portInUse", "found no free ports for the scratch cluster between 25000 and 30000");
}

/** Starts the servers of a restored directory and waits until the API is ready. `cleanup` stops them. */
export async function startServers(
  dataDir: string,
  cleanup: AsyncDisposableStack,
  signal: AbortSignal,
  { platform }: WithPlatform,
): Promise<AdminAccess> {
  const { paths } = await requireDataDirectory(dataDir, ["local"], { platform });
  const plan: LocalPlan = { dataDir: paths.root, serversOnly: true };
  const supervisor = await startSupervisor(paths, plan, { onLine: () => undefined }, { platform });
  cleanup.defer(() => supervisor.stop());
  const access = await openAdminAccess(dataDir, { platform });
  const client = cleanup.adopt(await access.connect("triarch-drill", 1_000), (opened) => opened.close());
  const isReady = await pollUntil(platform, { timeoutMs: readyTimeoutMs, intervalMs: 50, signal }, async () => {
    const response = await client.raw({ method: "GET", path: "/readyz" }).catch(() => undefined);
    return response?.statusCode === 200 || undefined;
  });
  if (isReady) return access;
  throw new OperationError("timeout", `the scratch cluster was not ready within ${readyTimeoutMs / 1000} s`);
}
