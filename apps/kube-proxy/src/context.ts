import type { Component, KubeClient } from "@triarch/client";
import type { Fallback, IpFamily, Section } from "@triarch/iptables";
import type { ClusterInformers, ClusterView } from "./cluster-state.ts";
import type { ProxyFlags } from "./flags.ts";
import type { ProxyMetrics } from "./metrics.ts";
import type { PathProber } from "./path-prober.ts";
import type { PodReachability } from "./pod-paths/pod-reachability.ts";
import type { ProblemReporter } from "./problem-reporter.ts";
import type { Reachability } from "./reachability/reachability.ts";
import type { Tunnel } from "./wireguard/tunnel.ts";

/** What the parts of a running kube-proxy share. */
export interface ProxyContext {
  readonly flags: ProxyFlags;
  readonly component: Component;
  readonly client: KubeClient;
  readonly informers: ClusterInformers;
  readonly metrics: ProxyMetrics;
  readonly problems: ProblemReporter;
  readonly prober: PathProber;
  /** Absent unless the setting is `wireguard`, or has been until recently. */
  readonly tunnel: Tunnel | undefined;
  readonly reachability: Reachability;
  readonly podReachability: PodReachability;
  /** Disposed after all loops have stopped. */
  readonly resources: DisposableStack;
  /** The informers' objects once synced; before that the cache on disk, if there is one. */
  readonly view: () => ClusterView | undefined;
  /** Adds or replaces a named group of iptables rules. */
  readonly setSection: (family: IpFamily, name: string, section: Section, fallback?: Fallback) => void;
  /** Like `setSection`. It resolves when the kernel has the rules, and rejects if the sync fails. */
  readonly applySection: (family: IpFamily, name: string, section: Section) => Promise<void>;
  /** When every IP family was last synced; 0 before that. */
  readonly lastSyncMs: () => number;
  /** Whether the last sync of the rules succeeded. */
  readonly isHealthy: () => boolean;
}
