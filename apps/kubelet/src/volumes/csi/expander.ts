// Grows the file systems of published volumes: when a volume is mounted, and when its PersistentVolume grows.
import {
  parseQuantity,
  quantityValue,
  timeText,
  uniqueVolumeName,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type PersistentVolumeClaimStatus,
} from "@triarch/apimachinery";
import { type Clock, messageOf, nextBackoffMs, type Timers } from "@triarch/base";
import { type EventRecorder, type Informer, type KubeClient, resourceRefs } from "@triarch/client";
import { grpcCodes, hasGrpcCode } from "@triarch/grpc";
import type { Logger } from "@triarch/telemetry";
import type { ConfigSource } from "../../containers/config-source.ts";
import { SerialTask } from "../../model/serial-task.ts";
import { secretsOf } from "./credentials.ts";
import { nodeApi } from "./csi-api.ts";
import { capabilityOf } from "./csi-volume.ts";
import type { DriverRegistry } from "./driver-registry.ts";
import { isFinalError } from "./driver.ts";
import { expandedStatus, failedStatus, inProgressStatus, isWithdrawn, planExpansion } from "./expansion-plan.ts";
import type { Publication, Publications } from "./publications.ts";
import type { VolumeLocks } from "./volume-locks.ts";

export interface ExpanderOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly recorder: Pick<EventRecorder, "event">;
  readonly source: ConfigSource;
  readonly persistentVolumes: Pick<Informer<PersistentVolume>, "lister" | "onChange">;
  readonly drivers: Pick<DriverRegistry, "require" | "drivers">;
  readonly publications: Publications;
  readonly locks: VolumeLocks;
}

const retryFirstMs = 500;
const retryMaxMs = 30_000;
/** Repeating the call with the same size cannot succeed. */
const infeasibleCodes = [grpcCodes.invalidArgument, grpcCodes.notFound, grpcCodes.outOfRange];

export class Expander {
  readonly #options: ExpanderOptions;
  readonly #rounds: SerialTask;
  /** The size of the PersistentVolume for which nothing is left to do. */
  readonly #settled = new WeakMap<Publication, string>();
  #retryMs = retryFirstMs;

  constructor(options: ExpanderOptions) {
    this.#options = options;
    this.#rounds = new SerialTask(options.timers, () => this.#round());
    options.persistentVolumes.onChange(({ object }) => {
      const name = object.metadata?.name;
      if (options.publications.all().some(({ persistentVolume }) => persistentVolume === name)) this.changed();
    });
  }

  changed(): void {
    this.#retryMs = retryFirstMs;
    this.#rounds.request();
  }

  close(): void {
    void this.#rounds.close();
  }

  /** Completes an expansion that waited for a mount. A failure is retried later, and does not keep the pod from starting. */
  async mounted(publication: Publication, volume: PersistentVolume): Promise<void> {
    if (!(await this.#settle(publication, volume))) this.changed();
  }

  async #round(): Promise<number | undefined> {
    const { publications, persistentVolumes, drivers } = this.#options;
    const results = await Promise.all(
      publications.all().map(async (publication) => {
        const volume = persistentVolumes.lister.get(publication.persistentVolume ?? "");
        // The arrival of the volume or of the driver causes another round.
        return volume === undefined || !drivers.drivers().has(publication.driver) || this.#settle(publication, volume);
      }),
    );
    if (results.every((isSettled) => isSettled)) return undefined;
    const delayMs = this.#retryMs;
    this.#retryMs = nextBackoffMs(delayMs, { firstMs: retryFirstMs, maxMs: retryMaxMs });
    return delayMs;
  }

  /** @returns false if it must be repeated */
  async #settle(publication: Publication, volume: PersistentVolume): Promise<boolean> {
    const { locks, publications, logger } = this.#options;
    const size = volume.spec?.capacity?.["storage"] ?? "0";
    if (publication.readOnly || this.#settled.get(publication) === size) return true;
    try {
      const isSettled = await locks.run(
        uniqueVolumeName(publication),
        async () => publications.at(publication.targetPath) !== publication || this.#step(publication, volume, size),
      );
      if (isSettled) this.#settled.set(publication, size);
      return isSettled;
    } catch (error) {
      logger.warn({ volume: volume.metadata?.name, error: messageOf(error) }, "failed to expand a volume, retrying");
      return false;
    }
  }

  async #step(publication: Publication, volume: PersistentVolume, size: string): Promise<boolean> {
    const { client, clock, recorder } = this.#options;
    const { namespace = "", name = "", uid = "" } = volume.spec?.claimRef ?? {};
    const claim = await client.get<PersistentVolumeClaim>(resourceRefs.persistentVolumeClaims, { namespace, name });
    const step = planExpansion(claim, size, this.#settled.has(publication));
    if (step === "follow") await this.#expand(publication, volume, size);
    if (step !== "expand") return step !== "wait";
    const started = await this.#update(claim, inProgressStatus(claim));
    const reference = { apiVersion: "v1", kind: "PersistentVolumeClaim", namespace, name, uid };
    const subject = `for volume "${volume.metadata?.name}"`;
    try {
      await this.#expand(publication, volume, size);
    } catch (error) {
      const message = `MountVolume.NodeExpandVolume failed ${subject} : ${messageOf(error)}`;
      const isInfeasible =
        infeasibleCodes.some((code) => hasGrpcCode(error, code)) || (isFinalError(error) && isWithdrawn(claim, size));
      recorder.event(reference, "Warning", "FileSystemResizeFailed", message);
      await this.#update(started, failedStatus(started, { message, isInfeasible, time: timeText(clock.nowMs()) }));
      return false;
    }
    await this.#update(started, expandedStatus(started, size));
    const message = `MountVolume.NodeExpandVolume succeeded ${subject}`;
    recorder.event(reference, "Normal", "FileSystemResizeSuccessful", message);
    return true;
  }

  /** A driver without node expansion leaves nothing to do. */
  async #expand(publication: Publication, { metadata }: PersistentVolume, size: string): Promise<void> {
    const { client, drivers, source } = this.#options;
    const driver = drivers.require(publication.driver);
    const capabilities = await driver.capabilities();
    if (!capabilities.expand) return;
    // The cache has no mount options.
    const volume = await client.get<PersistentVolume>(resourceRefs.persistentVolumes, { name: metadata?.name ?? "" });
    await driver.call(nodeApi.expand, {
      volumeId: publication.volumeHandle,
      volumePath: publication.targetPath,
      stagingPath: publication.stagingPath,
      capacity: { requiredBytes: Number(quantityValue(parseQuantity(size))) },
      capability: capabilityOf(volume, { fsType: volume.spec?.csi?.fsType }, capabilities),
      secrets: await secretsOf(source, volume.spec?.csi?.nodeExpandSecretRef),
    });
  }

  /** It fails if the claim has changed, because the resizer writes the same fields. */
  #update(claim: PersistentVolumeClaim, status: PersistentVolumeClaimStatus): Promise<PersistentVolumeClaim> {
    const { client } = this.#options;
    return client.update(resourceRefs.persistentVolumeClaims, { ...claim, status }, { subresource: "status" });
  }
}
