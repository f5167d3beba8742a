// What the workers of all pods share.
import type { Node, Pod, Service } from "@triarch/apimachinery";
import type { Clock, Timers } from "@triarch/base";
import type { EventRecorder, KubeClient, Lister } from "@triarch/client";
import type { NodeRuntime } from "@triarch/cri";
import type { PodCgroups } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { PodAdmission } from "../admission/pod-admission.ts";
import type { ConfigSource } from "../containers/config-source.ts";
import type { NodeFacts } from "../containers/downward-api.ts";
import type { ClaimManager } from "../devices/claims/claim-manager.ts";
import type { DeviceManager } from "../devices/device-manager.ts";
import type { ImageAccess } from "../images/image-access.ts";
import type { NodeImages } from "../images/node-images.ts";
import type { CredentialProvider } from "../images/providers/credential-provider.ts";
import type { PulledImages } from "../images/pulled-images.ts";
import type { HollowSetUp } from "../volumes/hollow-volumes.ts";
import type { PathRunner } from "../volumes/isolation/isolated-files.ts";
import type { ClusterDns } from "../volumes/network-files.ts";
import type { NodeDirectories } from "../volumes/node-directories.ts";
import type { ObjectWatches } from "../volumes/object-watches.ts";
import type { KubeletMetrics } from "../metrics/kubelet-metrics.ts";
import type { VolumeManager } from "../volumes/volume-manager.ts";
import type { DiskWatch } from "../model/disk-watch.ts";
import type { PodPauses } from "../model/pod-pauses.ts";
import type { SyncHealth } from "../model/sync-health.ts";
import type { EventSink } from "../model/outcomes.ts";
import { podReference } from "../model/pod-containers.ts";
import type { HostPortPublisher } from "./host-port-publisher.ts";
import type { PodAddresses } from "./pod-addresses.ts";
import type { PodFence } from "./pod-fence.ts";
import type { PodHolder } from "./pod-holder.ts";
import type { StatusReporter } from "./status-reporter.ts";

export interface PodContext {
  readonly platform: Platform;
  readonly runtime: NodeRuntime;
  /** Absent with the hollow runtime, which needs no files. */
  readonly directories: NodeDirectories | undefined;
  /** For every path that a pod names or can write. */
  readonly isolatedFiles: PathRunner;
  readonly volumes: VolumeManager | undefined;
  readonly nodeImages?: NodeImages | undefined;
  readonly pulledImages: PulledImages | undefined;
  readonly imageAccess: ImageAccess | undefined;
  /** Only with the hollow runtime. */
  readonly setUpHollowVolumes?: HollowSetUp | undefined;
  readonly cgroups?: PodCgroups | undefined;
  /** Absent: a pod may have any number of processes. */
  readonly podPidsMax?: number | undefined;
  readonly health: SyncHealth;
  readonly pauses: PodPauses;
  /** Absent with the hollow runtime. */
  readonly disks?: Pick<DiskWatch, "hasStalledSince" | "close"> | undefined;
  readonly devices?: DeviceManager | undefined;
  /** Absent with the hollow runtime, which has no drivers. */
  readonly claims?: ClaimManager | undefined;
  /** Absent if the network's own plugins serve hostPorts. */
  readonly hostPorts?: HostPortPublisher | undefined;
  /** Absent with the hollow runtime, whose pods get no requests. */
  readonly addresses?: PodAddresses | undefined;
  /** Absent without node failover. */
  readonly fence?: PodFence | undefined;
  readonly holder: PodHolder;
  readonly client: Pick<KubeClient, "get">;
  readonly source: ConfigSource;
  readonly credentialProviders?: readonly CredentialProvider[];
  readonly watches: Pick<ObjectWatches, "watch">;
  readonly services: Pick<Lister<Service>, "list">;
  /** False until the pods, Services and Node have been read from the API once. */
  readonly isSynced: () => boolean;
  readonly node: NodeFacts;
  readonly nodeObject: () => Node;
  readonly dns: ClusterDns;
  /** TCP ports of the node that no hostPort may take. */
  readonly reservedPorts: readonly number[];
  readonly vxlanPort?: number | undefined;
  readonly admission: PodAdmission;
  readonly reporter: Pick<StatusReporter, "newest" | "report" | "forget">;
  readonly recorder: Pick<EventRecorder, "event">;
  readonly metrics?: KubeletMetrics | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** Records events about a pod, or about one of its containers. */
export function eventsOf({ recorder }: Pick<PodContext, "recorder">, pod: Pod, containerName?: string): EventSink {
  return (type, reason, message) => recorder.event(podReference(pod, containerName), type, reason, message);
}
