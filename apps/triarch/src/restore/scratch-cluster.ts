// A disposable copy of a cluster on loopback. Only masters run, so no controller or kubelet acts on the copied objects.
import { randomInt } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { ensureCredentials } from "../cluster/certificates.ts";
import { hostPorts, newClusterSpec } from "../cluster/cluster-spec.ts";
import { localTopology } from "../cluster/local-topology.ts";
import { isFree } from "../cluster/ports.ts";
import { prepareProcesses } from "../cluster/processes.ts";
import { openAdminAccess, type AdminAccess } from "../data-dir/admin-access.ts";
import { requireDataDirectory } from "../data-dir/data-directory.ts";
import { CommandFailure } from "../errors.ts";
import { startSupervisor } from "../supervisor/supervisor-client.ts";

const portAttemptsMax = 20;
const readyTimeoutMs = 120_000;

/** A base port whose derived ports are all free, below the ephemeral and node port ranges. */
export async function freeBasePort(masters: number): Promise<number> {
  for (let attempt = 0; attempt < portAttemptsMax; attempt++) {
    const basePort = randomInt(25_000, 29_900);
    const ports = hostPorts(newClusterSpec({ masters, workers: 0, runtime: "hollow", basePort }));
    if ((await Promise.all(ports.map((port) => isFree(port)))).every(Boolean)) return basePort;
  }
  throw new CommandFailure("found no free ports for the scratch cluster between 25000 and 30000");
}

/** Starts the masters of a restored directory and waits until the API is ready. `cleanup` stops them. */
export async function startMasters(
  dataDir: string,
  cleanup: AsyncDisposableStack,
  signal: AbortSignal,
): Promise<AdminAccess> {
  const { spec, paths } = await requireDataDirectory(dataDir, ["local"]);
  const topology = localTopology(spec, paths);
  await ensureCredentials(topology, Date.now());
  const masters = (await prepareProcesses(topology)).filter(({ group }) => group === "master");
  cleanup.adopt(await startSupervisor(paths, masters, { onLine: () => undefined }), (supervisor) => supervisor.stop());
  const access = await openAdminAccess(dataDir);
  const client = cleanup.adopt(await access.connect("triarch-drill", 1_000), (opened) => opened.close());
  for (
    const deadline = performance.now() + readyTimeoutMs;
    performance.now() < deadline;
    await delay(50, undefined, { signal })
  ) {
    if ((await client.raw({ method: "GET", path: "/readyz" }).catch(() => undefined))?.statusCode === 200)
      return access;
  }
  throw new CommandFailure(`the scratch cluster was not ready within ${readyTimeoutMs / 1000} s`);
}
