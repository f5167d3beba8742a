// Binds WaitForFirstConsumer claims for a chosen node. It sets `claimRef` on a free volume, or the selected-node
// annotation on the claim for a provisioner. The volume controller completes the binding.
import {
  isReservedFor,
  type PersistentVolume,
  type PersistentVolumeClaim,
  volumeAnnotation,
  volumeAnnotations,
} from "@triarch/apimachinery";
import { type KubeClient, type KubeObject, objectKey, type ResourceRef, resourceRefs, splitKey } from "@triarch/client";
import { type ClaimBinding, isClaimBound, isReachable, type Listers, type NodeState } from "@triarch/scheduling";
import { listersOf, type Sources } from "./sources.ts";

export class VolumeBinder {
  /** Shows the writes in flight, so that two pods never choose one volume or two nodes for one claim. */
  readonly listers: Listers;
  readonly #client: KubeClient;
  /** Keyed by the informer's object, so an entry lapses when a newer version arrives. */
  readonly #assumed = new WeakMap<KubeObject, KubeObject>();

  constructor(client: KubeClient, sources: Sources) {
    this.#client = client;
    this.listers = listersOf(sources, <T extends KubeObject>(cached: T) => (this.#assumed.get(cached) ?? cached) as T);
  }

  /** The bindings are visible in `listers` as soon as this is called. */
  async start(bindings: readonly ClaimBinding[], nodeName: string): Promise<void> {
    const results = await Promise.allSettled(
      bindings.map(({ claim, volume }) => (volume ? this.#reserve(volume, claim) : this.#selectNode(claim, nodeName))),
    );
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  /**
   * Whether the claim is now bound to a volume that the node can use.
   * @throws Error if that can no longer happen
   */
  isComplete(binding: ClaimBinding, node: NodeState): boolean {
    const key = objectKey(binding.claim);
    const claim = this.listers.claim(key);
    if (claim === undefined) throw new Error(`claim ${key} was deleted`);
    if (isClaimBound(claim)) {
      const volume = this.listers.volume(claim.spec?.volumeName ?? "");
      if (volume && !isReachable(volume, node))
        throw new Error(`the volume of claim ${key} is not on node ${node.name}`);
      return volume !== undefined;
    }
    if (binding.volume === undefined) {
      // A provisioner removes the annotation to request another node.
      if (volumeAnnotation(claim, "selectedNode") !== node.name)
        throw new Error(`provisioning failed for claim ${key}`);
    } else if (!isReservedFor(this.listers.volume(objectKey(binding.volume)) ?? {}, claim)) {
      throw new Error(`volume ${objectKey(binding.volume)} is no longer reserved for claim ${key}`);
    }
    return false;
  }

  async #reserve(volume: PersistentVolume, claim: PersistentVolumeClaim): Promise<void> {
    if (isReservedFor(volume, claim)) return;
    const { namespace, name, uid } = claim.metadata ?? {};
    const claimRef = { apiVersion: "v1", kind: "PersistentVolumeClaim", namespace, name, uid };
    await this.#write(
      resourceRefs.persistentVolumes,
      volume,
      { [volumeAnnotations.boundByController]: "yes" },
      { claimRef },
    );
  }

  async #selectNode(claim: PersistentVolumeClaim, nodeName: string): Promise<void> {
    if (volumeAnnotation(claim, "selectedNode") === nodeName) return;
    await this.#write(resourceRefs.persistentVolumeClaims, claim, { [volumeAnnotations.selectedNode]: nodeName }, {});
  }

  /** The patch is conditional on the version that the decision saw. */
  async #write(
    ref: ResourceRef,
    cached: PersistentVolume | PersistentVolumeClaim,
    annotations: Record<string, string>,
    spec: object,
  ): Promise<void> {
    const { metadata } = cached;
    const assumed = {
      ...cached,
      metadata: { ...metadata, annotations: { ...metadata?.annotations, ...annotations } },
      spec: { ...cached.spec, ...spec },
    };
    this.#assumed.set(cached, assumed);
    try {
      const patch = { metadata: { resourceVersion: metadata?.resourceVersion, annotations }, spec };
      await this.#client.patch(ref, splitKey(objectKey(cached)), patch, { type: "merge" });
    } catch (error) {
      this.#assumed.delete(cached);
      throw error;
    }
  }
}
