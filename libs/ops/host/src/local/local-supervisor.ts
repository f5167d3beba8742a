// The background process of `triarch up`: the supervisor, with the balancer for kubectl inside it.
import { clusterPaths, kubeconfigOf, requireClusterSpec } from "@triarch/host-files";
import { typedSettings } from "@triarch/plans";
import type { Platform, WithPlatform } from "@triarch/platform";
import { supervisorLogger, type Supervisor } from "@triarch/supervisor";
import { manageThreadMemory } from "@triarch/telemetry";
import { supervise, type Supervised } from "../reconcile/supervise.ts";
import { startBalancer } from "./balancer.ts";
import { LocalMachine } from "./local-machine.ts";
import { localAgents } from "./local-agents.ts";
import { memberRequests } from "./member-requests.ts";

/** What `triarch supervise` is given, as a file. */
export interface LocalPlan {
  readonly dataDir: string;
  /** Overrides the stored setting for this run. */
  readonly logLevel?: string | undefined;
  /** For a scratch copy, on whose objects nothing may act. */
  readonly serversOnly?: boolean;
}

/** Runs until a shutdown request, a signal, or the exit of a parent that has not detached. */
export async function runLocalSupervisor(planFile: string, { platform }: WithPlatform): Promise<void> {
  const { dataDir, logLevel, serversOnly } = JSON.parse(await platform.files.readFile(planFile, "utf8")) as LocalPlan;
  const paths = clusterPaths(dataDir);
  manageThreadMemory();
  const spec = await requireClusterSpec(paths, { platform });
  const machine = new LocalMachine(platform, spec, paths, { logLevel, filesChanged: () => balancer.reload() });
  await machine.renewCertificates({ rotate: false });
  const balancer = await startBalancer(
    {
      listen: `127.0.0.1:${spec.balancedPort}`,
      kubeconfig: kubeconfigOf(paths, "balancer"),
      healthPort: String(spec.balancerHealthPort),
    },
    { platform },
  );
  const logger = supervisorLogger(platform, {
    levels: () => typedSettings(machine.topology.settings).logLevel,
    // The parent has opened the log file as this process's standard error.
    append: (line) => platform.process.stderr.write(line),
    print: (line) => notifyParent({ line }),
  });
  const requests = memberRequests(platform, machine, () => reconciler);
  const { supervisor, reconciler }: Supervised = supervise({ machine, logger, serversOnly, requests }, { platform });
  machine.localAgents = (pool) => localAgents(platform, machine, reconciler, pool);
  try {
    await supervisor.open();
    stopWithParent(platform, supervisor);
    notifyParent({ ready: true });
    await reconciler.run();
  } finally {
    await supervisor.stop("the supervisor failed");
    await balancer.close();
    if (process.connected) process.disconnect?.();
  }
}

function notifyParent(message: object): void {
  if (process.connected) process.send?.(message, () => undefined);
}

function stopWithParent(platform: Platform, supervisor: Supervisor): void {
  for (const name of ["SIGTERM", "SIGINT"] as const) platform.process.on(name, () => void supervisor.stop(name));
  const onDisconnect = (): void => void supervisor.stop("the parent process exited");
  if (process.connected === false) onDisconnect();
  process.once("disconnect", onDisconnect).on("message", (message: { readonly detach?: boolean }) => {
    if (message.detach === true) process.off("disconnect", onDisconnect).disconnect?.();
  });
}
