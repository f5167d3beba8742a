// Stages and publishes CSI volumes, and reverses both.
//
// 1. A volume is reported in use from before the wait for its attachment until after it is unstaged.
// 2. A volume is staged once for all pods of the node, and unstaged with the last of them.
// 3. A publication is recorded before any call that could mount it, and until the driver has released it.
import { dirname } from "node:path";
import { uniqueVolumeName, type CSIDriver, type CSIDriverSpec, type VolumeAttachment } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { resourceRefs } from "@triarch/client";
import { grpcCodes, hasGrpcCode } from "@triarch/grpc";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { ConfigError, orUndefined, type ConfigSource } from "../../containers/config-source.ts";
import { uidOf } from "../../model/pod-containers.ts";
import type { PluginDirectory } from "../plugin-directory.ts";
import type { VolumeRequest } from "../volume-plugin.ts";
import { awaitAttachment, type AttachmentContext } from "./attachments.ts";
import { secretsOf, tokensOf } from "./credentials.ts";
import { nodeApi, type VolumeCapability } from "./csi-api.ts";
import {
  capabilityOf,
  isPublishedReadOnly,
  podInfoOf,
  requireLifecycleMode,
  sourceOf,
  stagingPathOf,
  targetPathOf,
} from "./csi-volume.ts";
import type { DriverRegistry } from "./driver-registry.ts";
import { isFinalError, type Driver, type DriverCapabilities } from "./driver.ts";
import { createMountPoint, removeMountPoint } from "./mount-points.ts";
import type { Publication, Publications } from "./publications.ts";
import type { VolumeLocks } from "./volume-locks.ts";

export interface MounterOptions extends AttachmentContext {
  readonly logger: Logger;
  readonly source: ConfigSource;
  readonly pluginDirectory: PluginDirectory;
  readonly drivers: Pick<DriverRegistry, "require">;
  readonly publications: Publications;
  readonly locks: VolumeLocks;
}

/** What the calls for one pod's volume are made from. */
export interface Mount {
  readonly request: VolumeRequest;
  readonly publication: Publication;
  readonly driver: Driver;
  /** Undefined without a CSIDriver. */
  readonly settings: CSIDriverSpec | undefined;
  readonly capabilities: DriverCapabilities;
  readonly capability: VolumeCapability;
}

/** The pod's own mount is gone, but the node's may remain. */
export class UnstageError extends Error {}

export class Mounter {
  readonly #platform: Platform;
  readonly #options: MounterOptions;
  /** Publications that are not recorded yet. */
  readonly #pending = new Set<Publication>();
  /** By staging path, the uid of the attachment for which this process has staged the volume. A restart stages it again. */
  readonly #staged = new Map<string, string>();

  constructor(platform: Platform, options: MounterOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  volumesInUse(): readonly string[] {
    const held = [...this.#pending, ...this.#options.publications.all()];
    return [...new Set(held.filter(({ needsAttachment }) => needsAttachment).map(uniqueVolumeName))].sort();
  }

  /** @throws ConfigError if the driver is not registered, or does not support the volume */
  async prepare(request: VolumeRequest): Promise<Mount> {
    const { client, drivers } = this.#options;
    const { pod, persistentVolume } = request;
    const { driver: name, volumeHandle, fsType } = sourceOf(request);
    const driver = drivers.require(name);
    const settings = (await orUndefined(client.get<CSIDriver>(resourceRefs.csiDrivers, { name })))?.spec;
    requireLifecycleMode(request, settings);
    const capabilities = await driver.capabilities();
    const isPersistent = persistentVolume !== undefined;
    const publication: Publication = {
      driver: name,
      volumeHandle,
      podUid: uidOf(pod),
      targetPath: targetPathOf(request),
      stagingPath: isPersistent && capabilities.stage ? stagingPathOf(request) : undefined,
      persistentVolume: persistentVolume?.metadata?.name,
      needsAttachment: isPersistent && settings?.attachRequired !== false,
      readOnly: isPublishedReadOnly(request),
    };
    const fsGroup = pod.spec?.securityContext?.fsGroup;
    const capability = capabilityOf(persistentVolume, { fsType, fsGroup }, capabilities);
    return { request, publication, driver, settings, capabilities, capability };
  }

  /** Idempotent. */
  async mount(mount: Mount): Promise<void> {
    const { publications, locks, nodeReporter } = this.#options;
    const { publication, request } = mount;
    const hasMutableLimit = mount.settings?.nodeAllocatableUpdatePeriodSeconds !== undefined;
    this.#pending.add(publication); // I1
    try {
      const attachment = publication.needsAttachment
        ? await awaitAttachment(this.#platform, this.#options, { ...publication, hasMutableLimit }, request.signal)
        : undefined;
      await locks.run(uniqueVolumeName(publication), async () => {
        // The pod's tear-down begins only after the signal has aborted.
        request.signal.throwIfAborted();
        const known = publications.at(publication.targetPath);
        if (known !== undefined && uniqueVolumeName(known) !== uniqueVolumeName(publication)) {
          throw new ConfigError("an inline volume has the name of a PersistentVolume of this pod; rename it");
        }
        if (known === undefined) await publications.save(publication); // I3
        await this.#stage(mount, attachment).catch(async (error: unknown) => {
          const isUntouched = error instanceof ConfigError || isFinalError(error);
          if (known === undefined && isUntouched) await this.#forget(publication);
          throw error;
        });
        await this.#publish(mount, attachment);
      });
    } finally {
      this.#pending.delete(publication);
      if (publication.needsAttachment && publications.at(publication.targetPath) === undefined) nodeReporter.changed();
    }
  }

  /** Idempotent. @throws Error if the volume may still be mounted */
  async unmount(publication: Publication): Promise<void> {
    const { drivers, publications, locks, nodeReporter } = this.#options;
    const { volumeHandle: volumeId, targetPath, stagingPath } = publication;
    await locks.run(uniqueVolumeName(publication), async () => {
      // Another call has released it.
      if (publications.at(targetPath) === undefined) return;
      const driver = drivers.require(publication.driver);
      await this.#release(targetPath, driver.call(nodeApi.unpublish, { volumeId, targetPath }));
      if (stagingPath !== undefined && this.#isLastUser(publication)) {
        this.#staged.delete(stagingPath);
        await this.#release(stagingPath, driver.call(nodeApi.unstage, { volumeId, stagingPath })).catch(
          (cause: unknown) => {
            throw new UnstageError(messageOf(cause), { cause });
          },
        );
      }
      await publications.remove(publication);
    });
    if (publication.needsAttachment) nodeReporter.changed();
  }

  /** Whether the volume may be unstaged (I2). */
  #isLastUser({ stagingPath }: Publication): boolean {
    return this.#options.publications.all().filter((other) => other.stagingPath === stagingPath).length === 1;
  }

  /** For a volume that the driver did not stage. */
  async #forget(publication: Publication): Promise<void> {
    const { pluginDirectory, publications } = this.#options;
    if (publication.stagingPath !== undefined && this.#isLastUser(publication)) {
      await removeMountPoint(this.#platform, pluginDirectory.onNode(publication.stagingPath));
    }
    await publications.remove(publication);
  }

  async #stage({ request, publication, driver, capability }: Mount, attachment?: VolumeAttachment): Promise<void> {
    const { pluginDirectory, source } = this.#options;
    const { volumeHandle: volumeId, stagingPath } = publication;
    const attachmentUid = attachment?.metadata?.uid ?? "";
    if (stagingPath === undefined || this.#staged.get(stagingPath) === attachmentUid) return;
    const { nodeStageSecretRef, volumeAttributes: volumeContext } = sourceOf(request);
    const secrets = await secretsOf(source, nodeStageSecretRef);
    const publishContext = attachment?.status?.attachmentMetadata;
    await createMountPoint(this.#platform, pluginDirectory.onNode(stagingPath));
    await driver.call(nodeApi.stage, { volumeId, publishContext, stagingPath, capability, secrets, volumeContext });
    this.#staged.set(stagingPath, attachmentUid);
  }

  async #publish(mount: Mount, attachment?: VolumeAttachment): Promise<void> {
    const { pluginDirectory, source } = this.#options;
    const { request, publication, driver, settings, capability } = mount;
    const { nodePublishSecretRef, volumeAttributes } = sourceOf(request);
    const isInline = request.persistentVolume === undefined;
    const podInfo = settings?.podInfoOnMount === true ? podInfoOf(request.pod, isInline) : {};
    const tokens = await tokensOf(source, request.pod, settings);
    const areTokensSecret = settings?.serviceAccountTokenInSecrets === true;
    // The driver creates the target itself.
    await this.#platform.files.mkdir(dirname(pluginDirectory.onNode(publication.targetPath)), {
      recursive: true,
      mode: 0o750,
    });
    await driver.call(nodeApi.publish, {
      volumeId: publication.volumeHandle,
      publishContext: attachment?.status?.attachmentMetadata,
      stagingPath: publication.stagingPath,
      targetPath: publication.targetPath,
      capability,
      readOnly: publication.readOnly,
      secrets: { ...(await secretsOf(source, nodePublishSecretRef)), ...(areTokensSecret ? tokens : {}) },
      volumeContext: { ...volumeAttributes, ...podInfo, ...(areTokensSecret ? {} : tokens) },
    });
  }

  /** A volume that the driver no longer knows counts as released, provided that nothing is mounted. */
  async #release(driverPath: string, call: Promise<unknown>): Promise<void> {
    const { pluginDirectory, logger } = this.#options;
    await call.catch((error: unknown) => {
      if (!hasGrpcCode(error, grpcCodes.notFound)) throw error;
    });
    const path = pluginDirectory.onNode(driverPath);
    if (!(await removeMountPoint(this.#platform, path)))
      logger.warn({ path }, "a CSI driver left files in its mount point; they stay");
  }
}
