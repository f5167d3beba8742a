// Counts the volumes of the node's pods, and measures each that has statistics about once a minute.
import { claimNameOf, timeText, type PersistentVolume } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import type { Logger } from "@triarch/telemetry";
import { uidOf } from "../model/pod-containers.ts";
import { neededVolumes, type VolumeHost } from "./pod-volumes.ts";
import type { ClaimUsage, VolumeCounts } from "./volume-metrics.ts";
import type { VolumePath, VolumePlugin, VolumeSpec, VolumeUsage } from "./volume-plugin.ts";

export interface StatisticsOptions extends Pick<VolumeHost, "plugins" | "pods"> {
  readonly clock: Clock;
  readonly logger: Logger;
  /** @param claimKey `namespace/name` */
  readonly volumeOfClaim: (claimKey: string) => PersistentVolume | undefined;
}

/** An entry of a pod's `volume` in /stats/summary. */
export interface VolumeSummary extends VolumeUsage {
  readonly time: string;
  readonly name: string;
  readonly pvcRef?: { readonly name: string; readonly namespace: string };
}

interface KnownVolume extends VolumeSpec {
  readonly plugin: VolumePlugin;
  readonly claimName: string | undefined;
  /** Undefined until the volume is ready. */
  readonly path: VolumePath | undefined;
}

interface Measurement {
  dueAtMs: number;
  result?: (VolumeUsage & { readonly atMs: number }) | undefined;
}

const periodMs = 60_000;
/** A volume that hangs reports nothing, rather than its old figures. */
const resultAgeMaxMs = 3 * periodMs;
/** The others wait for the next round. */
const startsPerRoundMax = 16;

export class VolumeStatistics {
  readonly #options: StatisticsOptions;
  /** By path, so pods that share a directory share its measurement. */
  #measurements = new Map<string, Measurement>();

  constructor(options: StatisticsOptions) {
    this.#options = options;
  }

  /** Starts the measurements that are due, at most one for each volume. It does not wait for them. */
  round(): void {
    const previous = this.#measurements;
    const nowMs = this.#options.clock.monotonicMs();
    this.#measurements = new Map();
    let starts = 0;
    for (const known of this.#volumes()) {
      if (known.path === undefined || known.plugin.measure === undefined) continue;
      const { path } = known.path;
      const measurement = this.#measurements.get(path) ?? previous.get(path) ?? { dueAtMs: nowMs };
      this.#measurements.set(path, measurement);
      if (measurement.dueAtMs > nowMs || starts === startsPerRoundMax) continue;
      starts += 1;
      void this.#measure(known, known.path, measurement);
    }
  }

  counts(): ReadonlyMap<string, VolumeCounts> {
    const nameOf = ({ plugin, volume, persistentVolume }: KnownVolume): string => {
      const driver = (volume.csi ?? persistentVolume?.spec?.csi)?.driver;
      return driver === undefined ? plugin.name : `${plugin.name}:${driver}`;
    };
    const counts = new Map<string, VolumeCounts>();
    for (const [name, volumes] of Map.groupBy(this.#volumes(), nameOf)) {
      counts.set(name, { desired: volumes.length, actual: volumes.filter(({ path }) => path !== undefined).length });
    }
    return counts;
  }

  claimUsages(): readonly ClaimUsage[] {
    return [...this.summaries().values()]
      .flat()
      .flatMap(({ pvcRef, ...usage }) => (pvcRef ? { ...usage, namespace: pvcRef.namespace, claim: pvcRef.name } : []));
  }

  /** By pod uid. */
  summaries(): ReadonlyMap<string, readonly VolumeSummary[]> {
    const summaries = new Map<string, VolumeSummary[]>();
    for (const { pod, volume, path, claimName } of this.#volumes()) {
      const result = path && this.#measurements.get(path.path)?.result;
      if (result === undefined || this.#options.clock.nowMs() - result.atMs > resultAgeMaxMs) continue;
      const { atMs, ...usage } = result;
      const namespace = pod.metadata?.namespace ?? "";
      const reference = claimName === undefined ? {} : { pvcRef: { name: claimName, namespace } };
      const summary = { time: timeText(atMs), ...usage, name: volume.name, ...reference };
      summaries.set(uidOf(pod), [...(summaries.get(uidOf(pod)) ?? []), summary]);
    }
    return summaries;
  }

  async #measure(known: KnownVolume, path: VolumePath, measurement: Measurement): Promise<void> {
    const { clock, logger } = this.#options;
    measurement.dueAtMs = Infinity;
    const usage = await known.plugin.measure?.(known, path).catch((error: unknown) => {
      logger.warn({ path: path.path, error: String(error) }, "failed to measure a volume");
      return undefined;
    });
    measurement.result = usage && { ...usage, atMs: clock.nowMs() };
    measurement.dueAtMs = clock.monotonicMs() + periodMs;
  }

  *#volumes(): Generator<KnownVolume> {
    const { pods, plugins, volumeOfClaim } = this.#options;
    for (const { pod, paths } of pods.values()) {
      for (const volume of neededVolumes(pod)) {
        const claimName = claimNameOf(pod, volume);
        const claimKey = `${pod.metadata?.namespace}/${claimName}`;
        const spec = { pod, volume, persistentVolume: claimName === undefined ? undefined : volumeOfClaim(claimKey) };
        const plugin = plugins.find((candidate) => candidate.supports(spec));
        if (plugin !== undefined) yield { ...spec, plugin, claimName, path: paths.get(volume.name) };
      }
    }
  }
}
