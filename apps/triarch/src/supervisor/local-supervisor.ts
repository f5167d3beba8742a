// The background process of `triarch up`: the supervisor, with the balancer for kubectl inside it.
import { readFile } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { needsRenewal } from "../cluster/certificate-states.ts";
import { certificateLifetimeMs, ensureCredentials } from "../cluster/certificates.ts";
import { clusterPaths, requireClusterSpec } from "../cluster/cluster-spec.ts";
import { kubeconfigOf } from "../cluster/identities.ts";
import { localTopology } from "../cluster/local-topology.ts";
import { startBalancer } from "../commands/relay.ts";
import type { SupervisorPlan } from "./process-spec.ts";
import { Supervisor } from "./supervisor.ts";

/** Runs until a shutdown request, a signal, or the exit of a parent that has not detached. */
export async function runLocalSupervisor(planFile: string): Promise<void> {
  const plan = JSON.parse(await readFile(planFile, "utf8")) as SupervisorPlan;
  const paths = clusterPaths(plan.dataDir);
  const spec = await requireClusterSpec(paths);
  const balancer = await startBalancer({
    listen: `127.0.0.1:${spec.balancedPort}`,
    kubeconfig: kubeconfigOf(paths, "balancer"),
    healthPort: String(spec.balancerHealthPort),
  });
  const supervisor: Supervisor = new Supervisor({
    topology: localTopology(spec, paths),
    certificateLifetimeMs: certificateLifetimeMs(spec.settings ?? {}),
    say: (line) => {
      console.error(`${new Date().toISOString()} ${line}`);
      notifyParent({ line });
    },
    refresh: async ({ rotate }) => {
      const topology = localTopology(await requireClusterSpec(paths), paths);
      if (
        rotate ||
        !isDeepStrictEqual(topology.urls, supervisor.topology.urls) ||
        (await needsRenewal(topology, Date.now()))
      ) {
        await ensureCredentials(topology, Date.now(), { force: rotate });
        await balancer.reload();
      }
      return topology;
    },
  });
  try {
    await supervisor.start(plan.processes);
    stopWithParent(supervisor);
    notifyParent({ ready: true });
    await supervisor.stopped;
  } finally {
    await balancer.close();
    if (process.connected) process.disconnect?.();
  }
}

function notifyParent(message: object): void {
  if (process.connected) process.send?.(message, () => undefined);
}

function stopWithParent(supervisor: Supervisor): void {
  for (const name of ["SIGTERM", "SIGINT"]) process.on(name, () => void supervisor.stop(name));
  const onDisconnect = (): void => void supervisor.stop("the parent process exited");
  if (process.connected === false) onDisconnect();
  process.once("disconnect", onDisconnect).on("message", (message: { readonly detach?: boolean }) => {
    if (message.detach === true) process.off("disconnect", onDisconnect).disconnect?.();
  });
}
