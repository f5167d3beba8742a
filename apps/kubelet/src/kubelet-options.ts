import type { Settings } from "@triarch/apimachinery";
import type { Clock, Rng } from "@triarch/base";
import type { BalancedKubeClient, KubeClient } from "@triarch/client";
import type { NodeRuntime } from "@triarch/cri";
import type { KeyPairPaths } from "@triarch/pki";
import type { Logger, Registry } from "@triarch/telemetry";
import type { ImageSettings } from "./images/node-images.ts";
import type { ProviderConfig } from "./images/providers/provider-config.ts";
import type { NetworkCheck } from "./node/node-agent.ts";
import type { Registration } from "./node/node-status.ts";
import type { Threshold } from "./resources/eviction-plan.ts";
import type { HousekeepingFlags } from "./resources/housekeeping-flags.ts";
import type { Reserved } from "./resources/resource-flags.ts";
import type { ClusterDns } from "./volumes/network-files.ts";

export interface KubeletOptions extends Registration, ImageSettings {
  readonly client: KubeClient & Pick<BalancedKubeClient, "transfer">;
  readonly runtime: NodeRuntime;
  /** Absent with the built-in network, which is set up for the first pod. */
  readonly checkNetwork?: NetworkCheck | undefined;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly logger: Logger;
  readonly nodeName: string;
  readonly nodeIp: string;
  readonly port: number;
  readonly healthPort: number;
  readonly dataDir: string;
  readonly maxPods: number;
  readonly tls: { readonly cert: Buffer; readonly key: Buffer; readonly clientCa: Buffer };
  /** Where renewed serving certificates appear. */
  readonly tlsFiles?: KeyPairPaths & { readonly clientCaFile?: string };
  readonly registry?: Registry;
  readonly dns: ClusterDns;
  readonly statusPeriodMs: number;
  readonly leasePeriodMs: number;
  readonly leaseDurationSeconds: number;
  readonly credentialProviders?: readonly ProviderConfig[] | undefined;
  readonly podManifestPath?: string | undefined;
  readonly allowedUnsafeSysctls?: readonly string[] | undefined;
  /** TCP ports that no hostPort may take, beside the kubelet's own. */
  readonly reservedPorts?: readonly number[] | undefined;
  /** The UDP port of the tunnel, if it is not the default. */
  readonly vxlanPort?: number | undefined;
  readonly systemReserved?: Reserved | undefined;
  readonly kubeReserved?: Reserved | undefined;
  /** Absent: no limit. */
  readonly podPidsMax?: number | undefined;
  readonly evictionThresholds?: readonly Threshold[] | undefined;
  readonly housekeeping?: HousekeepingFlags | undefined;
  readonly pressureTransitionMs?: number | undefined;
  readonly housekeepingMs?: number | undefined;
  /** Those whose rows name the kubelet. Read them through `typedSettings`. */
  readonly settings?: Settings | undefined;
  /** The folder of new local-path volumes. Absent: they are in the data directory. */
  readonly localStoragePath?: string | undefined;
  /** This node's part of any folder of volumes. Absent: it cannot use such folders. */
  readonly volumeSubfolder?: string | undefined;
  /** Served at /logs/. Absent: nothing is. */
  readonly logDir?: string | undefined;
  /** What CSI drivers see as /var/lib/kubelet. Default: `kubelet` in the data directory. */
  readonly csiRootDir?: string | undefined;
  /** The folder that it shares with the node's guard. Absent: there is no node failover. */
  readonly guardDir?: string | undefined;
  /** Identifies the kube-proxy that serves the hostPorts of the built-in network. Absent: the portmap plugin does. */
  readonly proxyStateDir?: string | undefined;
  readonly devicePluginDir?: string | undefined;
  /** How long the machine's shutdown waits for the pods. Absent or 0: it does not. */
  readonly shutdownGraceMs?: number | undefined;
  /** The part of it that is kept for critical pods. Absent: a third. */
  readonly criticalShutdownGraceMs?: number | undefined;
}
