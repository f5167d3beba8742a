// kube-scheduler: one process runs per server, and the holder of the Lease schedules.
import type { Command } from "commander";
import { componentPorts } from "@triarch/apimachinery";
import {
  addLeaderElectionFlags,
  addSecureMetricsFlags,
  type Component,
  componentCommand,
  type ComponentFlags,
  type KubeClient,
  type LeaderElectionFlags,
  runComponent,
  runElected,
  validateLeaderElectionFlags,
} from "@triarch/client";
import { systemPlatform, type Platform } from "@triarch/platform";
import { manageThreadMemory } from "@triarch/telemetry";
import { defaultProfile } from "@triarch/scheduling";
import type { SchedulerConfig } from "./config/load.ts";
import { Scheduler } from "./scheduler.ts";
import { defaultBackoff } from "./scheduling-queue.ts";
import { createStandbySources } from "./sources.ts";

interface Flags extends ComponentFlags, LeaderElectionFlags {
  readonly kubeconfig?: string;
  readonly config?: string;
}

function schedulerCommand(platform: Platform): Command {
  const command = addLeaderElectionFlags(
    componentCommand(
      { name: "kube-scheduler", description: "assigns pods to nodes", healthPort: componentPorts.scheduler },
      { platform },
    )
      .option("--kubeconfig <file>", "kubeconfig with the API server's address and credentials")
      .option("--config <file>", "KubeSchedulerConfiguration file; flags take precedence over it"),
  );
  addSecureMetricsFlags(command, componentPorts.scheduler);
  return command;
}

/** Reads the file, and uses its values for the flags that were not given. */
async function applyConfig(platform: Platform, command: Command, file: string): Promise<SchedulerConfig> {
  const { loadConfig } = await import("./config/load.ts");
  const config = await loadConfig(platform, file);
  for (const [name, value] of Object.entries(config.flags)) {
    if (value !== undefined && command.getOptionValueSource(name) !== "cli") command.setOptionValue(name, value);
  }
  return config;
}

async function run(command: Command, component: Component): Promise<void> {
  const { config: file } = command.opts<Flags>();
  const config = file === undefined ? undefined : await applyConfig(component.platform, command, file);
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
  const { timers } = component.platform;
  const standby = createStandbySources({ client, timers, logger: component.logger });
  const lead = (signal: AbortSignal, fenced: KubeClient): Promise<void> => {
    const options = { ...component, client: fenced, profiles, backoff, timers, standby, signal };
    scheduler = new Scheduler(component.platform, options);
    return scheduler.run();
  };
  await runElected(component, client, flags, lead, undefined, Object.values(standby));
}

export async function main(platform: Platform): Promise<void> {
  const command = schedulerCommand(platform);
  await runComponent<Flags>(command, (_flags, component) => run(command, component), {
    platform,
    validate: async ({ readsFiles }) => {
      const { config } = command.opts<Flags>();
      if (config !== undefined && !readsFiles) return;
      if (config !== undefined) await applyConfig(platform, command, config);
      validateLeaderElectionFlags(command.opts<Flags>());
    },
  });
}

if (import.meta.main) {
  manageThreadMemory();
  await main(systemPlatform);
}
