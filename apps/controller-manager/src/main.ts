// kube-controller-manager: one runs on each server, and the holder of the Lease runs the controllers.
import { InvalidArgumentError, Option, type Command } from "commander";
import { componentPorts, settingDefaults } from "@triarch/apimachinery";
import {
  addLeaderElectionFlags,
  addSecureMetricsFlags,
  type BalancedKubeClient,
  booleanFlag,
  type Component,
  componentCommand,
  type ComponentFlags,
  durationFlag,
  type LeaderElectionFlags,
  runComponent,
  runElected,
  type TokenSource,
  validateLeaderElectionFlags,
} from "@triarch/client";
import { systemPlatform, type Platform } from "@triarch/platform";
import { manageThreadMemory } from "@triarch/telemetry";
import type { EvictionLimits } from "@triarch/reconcile";
import type { ControllerOptions } from "./controller.ts";
import { addCredentialFlags, type CredentialFlags, validateCredentialFlags } from "./credentials/options.ts";
import type { Manager } from "./manager.ts";
import { addNetworkFlags, podRanges, type NetworkFlags } from "./network-flags.ts";
import { withRootCa } from "./root-ca-file.ts";
import { createStandbyCaches } from "./toolkit/standby-caches.ts";

interface Flags extends ComponentFlags, LeaderElectionFlags, EvictionLimits, CredentialFlags, NetworkFlags {
  readonly kubeconfig: string;
  readonly clusterCidr: string;
  readonly rootCaFile?: string;
  readonly nodeMonitorGracePeriod: number;
  readonly nodeFailover?: number;
  readonly volumeStandby?: number;
  readonly horizontalPodAutoscalerSyncPeriod: number;
  readonly horizontalPodAutoscalerDownscaleStabilization: number;
  readonly terminatedPodGcThreshold?: number;
  readonly defaultStorageClass: boolean;
  readonly useServiceAccountCredentials: boolean;
}

function numberFlag(value: string): number {
  if (!/^\d*\.?\d+$/.test(value)) throw new InvalidArgumentError("Use a non-negative number, such as 0.5.");
  return Number(value);
}

function integerFlag(value: string): number {
  if (!/^-?\d+$/.test(value)) throw new InvalidArgumentError("Use a whole number, such as 100.");
  return Number(value);
}

/** A number without a unit means seconds. */
function duration(flag: string, description: string, byDefault: string): Option {
  const parse = (value: string): number => durationFlag(Number(value) > 0 ? `${Number(value)}s` : value);
  return new Option(`${flag} <duration>`, description).argParser(parse).default(parse(byDefault), byDefault);
}

function managerCommand(platform: Platform): Command {
  const command = componentCommand(
    {
      name: "kube-controller-manager",
      description: "runs the controllers that reconcile the cluster with its desired state",
      healthPort: componentPorts.controllerManager,
    },
    { platform },
  )
    .requiredOption("--kubeconfig <file>", "kubeconfig with the API servers and credentials")
    .option("--cluster-cidr <cidr>", "address range of pods, or one per IP family", settingDefaults.clusterCidr.join())
    .option("--root-ca-file <file>", "CA bundle to publish in every namespace")
    .addOption(duration("--node-monitor-grace-period", "time without a heartbeat until a node is Unknown", "40s"))
    .option(
      "--node-failover <duration>",
      "move the pods of a machine that is silent this long (default: off)",
      durationFlag,
    )
    .option("--volume-standby <duration>", "how far a local-path volume's standby may lag (default: off)", durationFlag)
    .option("--node-eviction-rate <rate>", "failed nodes per second to evict pods from, per zone", numberFlag, 0.1)
    .option("--secondary-node-eviction-rate <rate>", "eviction rate in a large unhealthy zone", numberFlag, 0.01)
    .option("--large-cluster-size-threshold <nodes>", "unhealthy zones up to this size stop evicting", numberFlag, 50)
    .option("--unhealthy-zone-threshold <fraction>", "share of failed nodes in an unhealthy zone", numberFlag, 0.55)
    .addOption(duration("--horizontal-pod-autoscaler-sync-period", "interval between autoscaler evaluations", "15s"))
    .addOption(duration("--horizontal-pod-autoscaler-downscale-stabilization", "default scale-down window", "5m"))
    .option(
      "--terminated-pod-gc-threshold <pods>",
      "most finished pods to keep; 0 or less: all (default: 12500)",
      integerFlag,
    )
    .option("--default-storage-class [boolean]", "create the local-path class if no class exists", booleanFlag, true)
    .option(
      "--use-service-account-credentials [boolean]",
      "run each controller under its own service account; all servers must share the signing key",
      booleanFlag,
      false,
    );
  addCredentialFlags(command);
  addNetworkFlags(command);
  addSecureMetricsFlags(command, componentPorts.controllerManager);
  return addLeaderElectionFlags(command);
}

async function controllerOptions(platform: Platform, flags: Flags): Promise<ControllerOptions> {
  await validateCredentialFlags(platform, flags);
  podRanges(flags.clusterCidr, flags);
  const options = {
    credentials: flags,
    network: flags,
    clusterCidr: flags.clusterCidr,
    nodeMonitorGracePeriodMs: flags.nodeMonitorGracePeriod,
    nodeFailoverMs: flags.nodeFailover,
    volumeStandbyMs: flags.volumeStandby,
    evictionLimits: flags,
    autoscalerSyncPeriodMs: flags.horizontalPodAutoscalerSyncPeriod,
    autoscalerDownscaleStabilizationMs: flags.horizontalPodAutoscalerDownscaleStabilization,
    terminatedPodGcThreshold: flags.terminatedPodGcThreshold,
    defaultStorageClass: flags.defaultStorageClass,
  };
  return withRootCa(platform, options, flags.rootCaFile);
}

async function run(flags: Flags, component: Component): Promise<void> {
  const options = await controllerOptions(component.platform, flags);
  const client = await component.connect(flags.kubeconfig, { exactIntegers: true });
  let manager: Manager | undefined;
  await component.serveHealth([
    {
      name: "informer-sync",
      check: () => (manager?.informers.synced === false ? "informers are not synced" : undefined),
    },
  ]);
  const standby = createStandbyCaches({ client, timers: component.platform.timers, logger: component.logger });
  // A standby stays small: it loads the controllers only when it leads or is the next to.
  const loadControllers = () => import("./manager.ts");
  const lead = async (signal: AbortSignal, fenced: BalancedKubeClient): Promise<void> => {
    const { createManager } = await loadControllers();
    const withToken = flags.useServiceAccountCredentials
      ? (tokens: TokenSource) => fenced.withToken(tokens)
      : undefined;
    manager = createManager(component.platform, { ...component, client: fenced, withToken, standby, options });
    await manager.run(signal);
  };
  const prepare = (): void => void loadControllers().catch(() => undefined);
  await runElected(component, client, flags, lead, prepare, [...standby.values()]);
}

export async function main(platform: Platform): Promise<void> {
  const command = managerCommand(platform);
  const validate = (): void => {
    const flags = command.opts<Flags>();
    podRanges(flags.clusterCidr, flags);
    validateLeaderElectionFlags(flags);
  };
  await runComponent(command, run, { platform, validate });
}

if (import.meta.main) {
  manageThreadMemory();
  await main(systemPlatform);
}
