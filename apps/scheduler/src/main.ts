// kube-scheduler: one process runs per master, and the holder of the Lease schedules.
import { systemTimers } from "@triarch/base";
import {
  addLeaderElectionFlags,
  addSecureMetricsFlags,
  componentCommand,
  type ComponentFlags,
  type LeaderElectionFlags,
  runComponent,
  runElected,
} from "@triarch/component";
import { defaultProfile } from "@triarch/scheduling";
import type { SchedulerConfig } from "./config/load.ts";
import { Scheduler } from "./scheduler.ts";
import { defaultBackoff } from "./scheduling-queue.ts";

interface Flags extends ComponentFlags, LeaderElectionFlags {
  readonly kubeconfig?: string;
  readonly config?: string;
}

const command = addLeaderElectionFlags(
  componentCommand({ name: "kube-scheduler", description: "assigns pods to nodes", healthPort: 10259 })
    .option("--kubeconfig <file>", "kubeconfig with the API server's address and credentials")
    .option("--config <file>", "KubeSchedulerConfiguration file; flags take precedence over it"),
);
addSecureMetricsFlags(command, 10_259);

/** Reads the file, and uses its values for the flags that were not given. */
async function applyConfig(file: string): Promise<SchedulerConfig> {
  const { loadConfig } = await import("./config/load.ts");
  const config = await loadConfig(file);
  for (const [name, value] of Object.entries(config.flags)) {
    if (value !== undefined && command.getOptionValueSource(name) !== "cli") command.setOptionValue(name, value);
  }
  return config;
}

await runComponent<Flags>(command, async ({ config: file }, component) => {
  const config = file === undefined ? undefined : await applyConfig(file);
  const { profiles = [defaultProfile], backoff = defaultBackoff, ignoredFields = [] } = config ?? {};
  for (const field of ignoredFields) component.logger.warn({ file, field }, "configuration field has no effect");
  const flags = command.opts<Flags>();
  const client = await component.connect(
    flags.kubeconfig ?? command.error("error: pass --kubeconfig, or set clientConnection.kubeconfig in --config"),
  );
  let scheduler: Scheduler | undefined;
  await component.serveHealth([
    { name: "informer-sync", check: () => (scheduler?.hasSynced === false ? "informers are not synced" : undefined) },
  ]);
  await runElected(component, client, flags, (signal, fenced) => {
    scheduler = new Scheduler({ ...component, client: fenced, profiles, backoff, timers: systemTimers, signal });
    return scheduler.run();
  });
});
