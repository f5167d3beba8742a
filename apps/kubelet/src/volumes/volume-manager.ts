// The volumes of a node: its plugins, their background work, and their metrics.
import { resolve } from "node:path";
import type { Node, PersistentVolume } from "@triarch/apimachinery";
import type { Clock, Rng, Timers } from "@triarch/base";
import type { EventRecorder, Informer, KubeClient } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import { Registry, type Logger } from "@triarch/telemetry";
import type { ConfigSource } from "../containers/config-source.ts";
import type { NodeFacts } from "../containers/downward-api.ts";
import { SerialTask } from "../model/serial-task.ts";
import { NodeCertificates } from "./certificates/node-certificates.ts";
import type { NodeReporter } from "./csi/attachments.ts";
import { CsiPlugin } from "./csi/csi-plugin.ts";
import type { PathRunner } from "./isolation/isolated-files.ts";
import type { LocalVolumes } from "./local-volumes.ts";
import type { NodeDirectories } from "./node-directories.ts";
import type { ObjectWatches } from "./object-watches.ts";
import { PluginDirectory, pluginRootOf } from "./plugin-directory.ts";
import { emptyDirPlugin } from "./plugins/empty-dir.ts";
import { imagePlugin } from "./plugins/image.ts";
import { awaitingMovedFiles } from "./plugins/moved-volumes.ts";
import { nfsPlugin } from "./plugins/nfs.ts";
import { hostPathPlugin, localPathPlugin, localPlugin } from "./plugins/node-paths.ts";
import { projectedPlugins } from "./plugins/projected.ts";
import { PodDirectories } from "./pod-directories.ts";
import { PodVolumes, type ImageExtractor, type SavedVolumes, type VolumeHost } from "./pod-volumes.ts";
import { callObserver, operationObserver, registerVolumeGauges } from "./volume-metrics.ts";
import { VolumeStatistics } from "./volume-statistics.ts";

export interface VolumeManagerOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly rng: Rng;
  readonly logger: Logger;
  readonly registry?: Registry;
  readonly recorder: Pick<EventRecorder, "event">;
  readonly directories: NodeDirectories;
  readonly isolatedFiles: PathRunner;
  readonly localVolumes: LocalVolumes;
  /** What drivers see as /var/lib/kubelet. Default: `kubelet` in the data directory. */
  readonly csiRootDir?: string | undefined;
  readonly devicePluginDir?: string | undefined;
  /** Holds the containers' logs. If it is in the data directory, pods see it as /var/log. */
  readonly logDir?: string | undefined;
  /** Default: mount.nfs. */
  readonly nfsHelper?: string | undefined;
  readonly source: ConfigSource;
  readonly watches: Pick<ObjectWatches, "watchSelection">;
  readonly node: NodeFacts;
  readonly nodeObject: () => Node;
  readonly nodeReporter: NodeReporter;
  /** This node only. */
  readonly nodes: Pick<Informer<Node>, "onChange">;
  /** With the index `claim` of `claimIndex`. */
  readonly persistentVolumes: Pick<Informer<PersistentVolume>, "lister" | "onChange">;
}

const statisticsRoundMs = 5_000;

/** Indexes a PersistentVolume by the `namespace/name` of the claim that uses it. */
export function claimIndex({ spec, status }: PersistentVolume): readonly string[] {
  const isReleased = status?.phase === "Released" || status?.phase === "Failed";
  return spec?.claimRef === undefined || isReleased ? [] : [`${spec.claimRef.namespace}/${spec.claimRef.name}`];
}

export class VolumeManager {
  readonly statistics: VolumeStatistics;
  readonly pluginDirectory: PluginDirectory;
  readonly certificates: NodeCertificates;
  readonly #csi: CsiPlugin;
  readonly #host: VolumeHost;
  readonly #rounds: SerialTask;

  constructor(platform: Platform, options: VolumeManagerOptions) {
    const { directories, source, node, registry = new Registry(), timers, persistentVolumes } = options;
    const pluginRoot = pluginRootOf(options, directories.root);
    const pluginDirectory = new PluginDirectory(platform, pluginRoot, options.devicePluginDir);
    this.pluginDirectory = pluginDirectory;
    this.#csi = new CsiPlugin(platform, {
      ...options,
      nodeName: node.nodeName,
      pluginDirectory,
      timeCall: callObserver(registry),
    });
    options.nodes.onChange(({ type }) => type === "added" && this.#csi.nodeAdded());
    const logDir = resolve(options.logDir ?? "/var/log");
    const privateLogDir = logDir.startsWith(`${resolve(directories.root)}/`) ? logDir : undefined;
    this.certificates = new NodeCertificates(platform, { ...options, registry });
    const plugins = [
      ...projectedPlugins(platform, directories, { source, certificates: this.certificates, node }),
      imagePlugin(platform, directories),
      localPathPlugin(options.localVolumes),
      ...[localPlugin(platform), hostPathPlugin(pluginDirectory, privateLogDir)].map((plugin) =>
        awaitingMovedFiles(platform, directories, plugin),
      ),
      nfsPlugin(platform, directories, options.nfsHelper),
      this.#csi,
      emptyDirPlugin(platform, directories, node),
    ];
    const podDirectories = new PodDirectories(platform, directories, pluginDirectory, options.isolatedFiles);
    this.#host = { ...options, plugins, podDirectories, pods: new Map(), timeOperation: operationObserver(registry) };
    const volumeOfClaim = (key: string) => persistentVolumes.lister.byIndex("claim", key)[0];
    this.statistics = new VolumeStatistics({ ...options, ...this.#host, volumeOfClaim });
    registerVolumeGauges(registry, this.statistics);
    this.#rounds = new SerialTask(timers, () => {
      this.statistics.round();
      return Promise.resolve(statisticsRoundMs);
    });
  }

  /** Finds the volumes of the previous kubelet. It must finish before the node's first status and the first pod. */
  async start(): Promise<void> {
    await this.#csi.start();
    this.#rounds.request();
  }

  /** Volumes stay mounted. */
  close(): void {
    void this.#rounds.close();
    this.#csi.close();
  }

  forPod(extractImage: ImageExtractor, saved?: SavedVolumes): PodVolumes {
    return new PodVolumes(this.#host, extractImage, saved);
  }

  /** The uids of the pods that have begun to set up the claim, and have not released it. @param claim `namespace/name` */
  holdersOf(claim: string): readonly string[] {
    return [...this.#host.pods.keys()].filter((uid) => this.claimsOf(uid).includes(claim));
  }

  claimsOf(podUid: string): readonly string[] {
    return this.#host.pods.get(podUid)?.claims() ?? [];
  }

  /** For the Node's status. */
  volumesInUse(): readonly string[] {
    return this.#csi.volumesInUse();
  }
}
