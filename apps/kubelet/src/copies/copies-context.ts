// What the parts that capture, save and restore volumes share.
import type { Node, PersistentVolume } from "@triarch/apimachinery";
import type { Informer, KubeClient } from "@triarch/client";
import type { RepositoryClient } from "@triarch/volumes";
import type { PodContext } from "../pods/pod-context.ts";
import type { PodManager } from "../pods/pod-manager.ts";
import type { LocalVolumes } from "../volumes/local-volumes.ts";
import type { VolumeManager } from "../volumes/volume-manager.ts";
import type { VolumePools } from "../volumes/volume-pools.ts";
import type { VolumeRoots } from "../volumes/volume-roots.ts";
import type { KeptVolume } from "./kept-volume.ts";
import type { Slots } from "./slots.ts";

export interface CopiesOptions extends Pick<PodContext, "platform" | "logger" | "cgroups" | "pauses"> {
  readonly nodeName: string;
  readonly client: RepositoryClient & Pick<KubeClient, "get" | "patch">;
  readonly persistentVolumes: Informer<PersistentVolume>;
  /** This node only. */
  readonly nodes: Informer<Node>;
  readonly localVolumes: LocalVolumes;
  readonly roots: VolumeRoots;
  readonly pools: VolumePools;
  readonly podVolumes: Pick<VolumeManager, "holdersOf" | "claimsOf">;
  readonly pods: Pick<PodManager, "worker">;
}

export interface CopiesContext extends CopiesOptions {
  /** By the name of the PersistentVolume. */
  readonly kept: ReadonlyMap<string, KeptVolume>;
  /** A volume has one folder for its captures. */
  readonly captures: Slots;
  /** Something has changed that the report or the schedule may depend on. */
  readonly changed: () => void;
  /** The root of the files that the node has set aside at that time. @throws VolumeError "notFound" */
  readonly asideOf: (volume: string, atMs: number) => string;
  /** Finds the volume's directory and points again. @throws PoolError | HungPathError */
  readonly locate: (kept: KeptVolume) => Promise<void>;
}

/** Reports what a long job is doing. */
export type OnStep = (step: string, doneBytes?: number, totalBytes?: number) => void;
