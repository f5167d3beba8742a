// The command line of the kubelet.
import { isIP } from "node:net";
import { resolve } from "node:path";
import { InvalidArgumentError, Option, type Command } from "commander";
import { componentPorts, defaultEvictionThresholds, settingDefaults, type Taint } from "@triarch/apimachinery";
import { componentCommand, durationFlag, portFlag, portsFlag, type ComponentFlags } from "@triarch/client";
import { cniPluginDirs, localImage } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { ConfigFlags } from "./config/load.ts";
import { labelsFlag, taintsFlag } from "./node/registration-flags.ts";
import type { Threshold } from "./resources/eviction-plan.ts";
import {
  addHousekeepingFlags,
  validateHousekeepingFlags,
  type HousekeepingFlags,
} from "./resources/housekeeping-flags.ts";
import {
  durationOrZeroFlag,
  logFilesFlag,
  logSizeFlag,
  pidsFlag,
  reservedFlag,
  thresholdsFlag,
  type Reserved,
} from "./resources/resource-flags.ts";
import { validateRuntimeFlags, type RuntimeFlags } from "./runtime-choice.ts";
import { addSettingFlags } from "./setting-flags.ts";

export interface Options extends ComponentFlags, ConfigFlags, HousekeepingFlags, RuntimeFlags {
  readonly defaultLocalStoragePath?: string;
  readonly nodeStatusUpdateFrequency?: number;
  readonly shutdownGracePeriodCriticalPods?: number;
  readonly devicePluginDir?: string;
  readonly csiRootDir?: string;
  readonly guardDir?: string;
  readonly stopPods?: boolean;
  readonly proxyStateDir?: string;
  readonly shutdownGracePeriod?: number;
  readonly nodeLabels?: Record<string, string>;
  readonly registerWithTaints?: Taint[];
  readonly cloudProvider?: "external";
  readonly providerId?: string;
  readonly imageCredentialProviderConfig?: string;
  readonly imageCredentialProviderBinDir?: string;
  readonly nodeStatusMaxImages?: number;
  readonly resolvConf?: string;
  readonly podManifestPath?: string;
  readonly allowedUnsafeSysctls?: string;
  readonly reservedPorts?: readonly number[];
  readonly vxlanPort?: number;
  readonly systemReserved?: Reserved;
  readonly kubeReserved?: Reserved;
  readonly podMaxPids?: number;
  readonly evictionHard?: readonly Threshold[];
  readonly evictionPressureTransitionPeriod?: number;
  readonly housekeepingInterval?: number;
  readonly port: string;
  readonly kubeconfig: string;
  readonly tlsCert: string;
  readonly tlsKey: string;
  readonly clientCa: string;
  readonly maxPods: string;
  readonly clusterDns?: string;
  readonly clusterDomain: string;
  readonly statusPeriod: number;
  readonly leasePeriod: number;
  readonly leaseDuration: number;
}

export function kubeletCommand(platform: Platform): Command {
  const command = componentCommand(
    { name: "kubelet", description: "runs the pods of one node", healthPort: componentPorts.kubeletHealth },
    { platform },
  )
    .requiredOption("--node-name <name>", "name of the Node object")
    .requiredOption("--node-ip <ip>", "address of this node; the kubelet API listens there")
    .requiredOption("--kubeconfig <file>", "how to reach the API")
    .requiredOption("--data-dir <folder>", "volumes and network state of this node's pods")
    .requiredOption("--cluster-id <id>", "marks this cluster's containers")
    .requiredOption("--tls-cert <file>", "certificate of the kubelet API")
    .requiredOption("--tls-key <file>", "its key")
    .requiredOption("--client-ca <file>", "CA that verifies clients of the kubelet API")
    .option("--config <file>", "KubeletConfiguration; flags take precedence over it", absolutePathFlag)
    .option("--config-dir <folder>", "its *.conf files are merged over --config, in order", absolutePathFlag)
    .option("--default-flags <list>", "names of given flags over which those files take precedence")
    .option(
      "--default-local-storage-path <folder>",
      "for new local-path volumes (default: in --data-dir)",
      absolutePathFlag,
    )
    .option("--port <port>", "port of the kubelet API", String(componentPorts.kubelet))
    .option("--runtime <name>", "docker, cri or hollow", "docker")
    .option("--container-runtime-endpoint <socket>", "of the CRI runtime (default: containerd's, or CRI-O's)")
    .option("--container-log-dir <folder>", "gets the containers' logs (default: container-logs in --data-dir)")
    .option(
      "--device-plugin-dir <folder>",
      "where device plugins register, absolute or in --csi-root-dir (default: none can)",
    )
    .option("--csi-root-dir <folder>", "what CSI drivers see as /var/lib/kubelet (default: kubelet in --data-dir)")
    .option(
      "--shutdown-grace-period <duration>",
      "time to stop pods when the machine shuts down (default: 0)",
      durationOrZeroFlag,
    )
    .option(
      "--shutdown-grace-period-critical-pods <duration>",
      "their part of a shutdown (default: a third)",
      durationFlag,
    )
    .option(
      "--proxy-state-dir <folder>",
      "the --state-dir of the kube-proxy that serves hostPorts (default: portmap does)",
    )
    .option("--guard-dir <folder>", "the --state-dir of the node's guard (default: no node failover)")
    .addOption(new Option("--stop-pods", "stop every pod of the node, and exit").hideHelp())
    .option("--max-pods <count>", "maximum number of pods", "110")
    .option("--pause-image <image>", "image of pod sandboxes on Docker; it needs a `sleep`", localImage)
    .option("--cni-plugin-dir <list>", `folders of CNI plugins on Docker (default: ${cniPluginDirs.join(",")})`)
    .option("--cluster-dns <ip>", "name server of pods; without it they use the node's")
    .option("--cluster-domain <domain>", "domain of Services", settingDefaults.clusterDomain)
    .option("--status-period <seconds>", "time between checks of the node status", secondsFlag, 10)
    .option("--node-status-update-frequency <duration>", "Kubernetes' name for --status-period", durationFlag)
    .option("--lease-period <seconds>", "time between renewals of the node's lease", secondsFlag, 2)
    .option("--lease-duration <seconds>", "age at which the lease counts as expired", secondsFlag, 8)
    .option("--resolv-conf <file>", "resolver file of pods that use the node's DNS (default: /etc/resolv.conf)")
    .option("--node-labels <list>", "labels of a new Node: KEY=VALUE,...", labelsFlag)
    .option("--register-with-taints <list>", "taints of a new Node: KEY[=VALUE]:EFFECT,...", taintsFlag)
    .option("--private-registry <file>", "the cluster setting's file, as the supervisor stores it")
    .option("--images-dir <folder>", "its archives of images are imported", absolutePathFlag)
    .option(
      "--node-status-max-images <count>",
      "most images in the Node's status; -1: all (default: 50)",
      imageCountFlag,
    )
    .option("--pod-manifest-path <folder>", "directory of static pod manifests")
    .option("--cni-conf-dir <folder>", "directory of a third-party CNI configuration, instead of the built-in network")
    .option("--allowed-unsafe-sysctls <list>", "sysctls that pods may set beyond the safe ones: NAME,PREFIX*,...")
    .option("--reserved-ports <list>", "TCP ports of the control plane, which no hostPort may take", portsFlag)
    .option(
      "--vxlan-port <port>",
      `UDP port of the tunnel, which no hostPort may take (default: ${settingDefaults.vxlanPort})`,
      portFlag,
    )
    .option(
      "--system-reserved <list>",
      "not available to pods: cpu=500m,memory=1Gi,ephemeral-storage=5Gi,pid=1000",
      reservedFlag,
    )
    .option("--kube-reserved <list>", "as --system-reserved, to which it is added", reservedFlag)
    .option("--pod-max-pids <count>", "most processes and threads of each pod (default: -1, no limit)", pidsFlag)
    .option(
      "--container-log-max-size <quantity>",
      "size at which a container's log is rotated (default: 10Mi)",
      logSizeFlag,
    )
    .option("--container-log-max-files <count>", "most log files of each container (default: 2)", logFilesFlag)
    .option(
      "--eviction-hard <list>",
      `evict pods below these levels (default: ${defaultEvictionThresholds})`,
      thresholdsFlag,
    )
    .option(
      "--eviction-pressure-transition-period <duration>",
      "how long pressure is reported (default: 5m)",
      durationFlag,
    )
    .option("--housekeeping-interval <duration>", "time between usage samples (default: 10s)", durationFlag)
    .option("--runtime-request-timeout <duration>", "timeout of each call to the runtime (default: 2m)", durationFlag);
  return addSettingFlags(addHousekeepingFlags(command));
}

function imageCountFlag(value: string): number {
  if (/^(-1|\d+)$/.test(value)) return Number(value);
  throw new InvalidArgumentError("Use a whole number, or -1.");
}

/** A number of seconds, or a duration. */
function secondsFlag(value: string): number {
  return durationFlag(Number(value) > 0 ? `${Number(value)}s` : value) / 1000;
}

/** The kubelet's working directory is not that of the command that named the path. */
function absolutePathFlag(value: string): string {
  if (value === "") return value;
  if (value.startsWith("/")) return resolve(value);
  throw new InvalidArgumentError("Use an absolute path.");
}

/**
 * Completes the parsed flags from the configuration files, and validates them together.
 * @returns warnings for the log
 * @throws Error that names the flag or the field
 */
export async function completeFlags(
  platform: Platform,
  command: Command,
  readsFiles = true,
): Promise<readonly string[]> {
  const { config, configDir } = command.opts<Options>();
  const hasFiles = Boolean(config || configDir);
  if (hasFiles && !readsFiles) return [];
  const warnings = hasFiles ? await (await import("./config/load.ts")).applyConfig(platform, command) : [];
  const flags = command.opts<Options>();
  validateHousekeepingFlags(flags);
  if (readsFiles) validateRuntimeFlags(flags);
  if (!Number.isInteger(Number(flags.maxPods)) || Number(flags.maxPods) < 0)
    throw new Error("max-pods (maxPods) must be a whole number, such as 110");
  if (!/^\d+$/.test(flags.port) || Number(flags.port) > 65_535) throw new Error("port must be from 0 to 65535");
  if (command.getOptionValueSource("clusterDns") === "config" && isIP(flags.clusterDns ?? "") === 0)
    throw new Error("clusterDNS must list an IP address");
  if ((flags.shutdownGracePeriodCriticalPods ?? 0) > (flags.shutdownGracePeriod ?? 0))
    throw new Error("shutdown-grace-period-critical-pods needs a shutdown-grace-period that is at least as long");
  return warnings;
}
