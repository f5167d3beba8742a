// Three controllers that keep a finalizer on an object while it is in use: claims used by pods, volumes used by claims,
// and VolumeAttributesClasses used by claims or volumes.
import type { PersistentVolume, PersistentVolumeClaim, Pod, VolumeAttributesClass } from "@triarch/apimachinery";
import { ApiError, type KubeObject, objectKey, type ResourceRef, resourceRefs } from "@triarch/client";
import {
  attributesClassesOf,
  attributesClassFinalizer,
  claimFinalizer,
  isBoundVolume,
  planProtection,
  usesClaim,
  volumeFinalizer,
} from "@triarch/reconcile";
import { queueController, type Controller, type ControllerContext } from "../controller.ts";
import { claimKeysOf } from "./claim-usage.ts";

interface Protection<T> {
  readonly ref: ResourceRef;
  readonly finalizer: string;
  /** Checks the informers first, then the API, because informers may lag. */
  readonly isUsed: (object: T) => Promise<boolean>;
}

/** Pods are checked per namespace, so that one list request is enough. */
export function claimProtectionController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const pods = informers.get<Pod>(resourceRefs.pods);
  const podsUsing = informers.index<Pod>(resourceRefs.pods, "claims", claimKeysOf);
  const { controller, enqueue } = protectionController<PersistentVolumeClaim>(context, "pvc-protection", {
    ref: resourceRefs.persistentVolumeClaims,
    finalizer: claimFinalizer,
    async isUsed(claim) {
      const namespace = claim.metadata?.namespace ?? "";
      const uses = (pod: Pod): boolean => usesClaim(pod, claim);
      if (podsUsing(objectKey(claim)).some(uses)) return true;
      return (await client.list<Pod>(resourceRefs.pods, { namespace })).items.some(uses);
    },
  });
  pods.onChange(({ object }) => {
    for (const key of claimKeysOf(object)) enqueue(key);
  });
  return controller;
}

export function volumeProtectionController(context: ControllerContext): Controller {
  return protectionController<PersistentVolume>(context, "pv-protection", {
    ref: resourceRefs.persistentVolumes,
    finalizer: volumeFinalizer,
    isUsed: (volume) => Promise.resolve(isBoundVolume(volume)),
  }).controller;
}

export function volumeAttributesClassProtectionController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const users = [resourceRefs.persistentVolumeClaims, resourceRefs.persistentVolumes].map((ref) => ({
    ref,
    informer: informers.get<PersistentVolumeClaim | PersistentVolume>(ref),
  }));
  const { controller, enqueue } = protectionController<VolumeAttributesClass>(context, "vac-protection", {
    ref: resourceRefs.volumeAttributesClasses,
    finalizer: attributesClassFinalizer,
    async isUsed({ metadata }) {
      const uses = (item: PersistentVolumeClaim | PersistentVolume): boolean =>
        attributesClassesOf(item).includes(metadata?.name ?? "");
      if (users.some(({ informer }) => informer.lister.list().some(uses))) return true;
      for (const { ref } of users) {
        if ((await client.list<PersistentVolumeClaim | PersistentVolume>(ref)).items.some(uses)) return true;
      }
      return false;
    },
  });
  for (const { informer } of users) {
    informer.onChange((event) => {
      const before = event.type === "updated" ? attributesClassesOf(event.previous) : [];
      for (const name of [...before, ...attributesClassesOf(event.object)]) enqueue(name);
    });
  }
  return controller;
}

/** @returns the controller, with `enqueue` for objects that may have lost a user; it ignores those not being deleted */
function protectionController<T extends KubeObject>(
  context: ControllerContext,
  name: string,
  { ref, finalizer, isUsed }: Protection<T>,
): { readonly controller: Controller; readonly enqueue: (key: string) => void } {
  const { client, informers } = context;
  const informer = informers.get<T>(ref);
  const controller = queueController(context, name, {
    concurrency: 2,
    async reconcile(key) {
      const object = informer.lister.get(key);
      if (object === undefined) return;
      const plan = planProtection(object, finalizer);
      if (plan === "nothing" || (plan === "release" && (await isUsed(object)))) return;
      const { finalizers = [] } = object.metadata ?? {};
      const wanted = plan === "guard" ? [...finalizers, finalizer] : finalizers.filter((other) => other !== finalizer);
      try {
        // The resourceVersion makes it conflict if another finalizer was added meanwhile.
        await client.update<T>(ref, { ...object, metadata: { ...object.metadata, finalizers: wanted } });
      } catch (error) {
        if (!(error instanceof ApiError && error.code === 404)) throw error;
      }
    },
  });
  const enqueue = (key: string): void => {
    const object = informer.lister.get(key);
    if (object !== undefined && planProtection(object, finalizer) !== "nothing") controller.queue.add(key);
  };
  informer.onChange((event) => {
    if (event.type !== "deleted") enqueue(objectKey(event.object));
  });
  return { controller, enqueue };
}
