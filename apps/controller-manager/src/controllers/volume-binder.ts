import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from "@triarch/apimachinery";
import { objectKey, type ResourceRef, resourceRefs, splitKey } from "@triarch/client";
import { planClaim, planVolume, stableJson, storageClassOf, uidOf, type BindingPlan } from "@triarch/reconcile";
import { queueController, referenceTo, type Controller, type ControllerContext } from "../controller.ts";
import { ignore } from "../toolkit/errors.ts";
import type { Owner } from "../toolkit/owner-control.ts";
import { WriteBarrier } from "../toolkit/write-barrier.ts";

const { persistentVolumes: volumeRef, persistentVolumeClaims: claimRef } = resourceRefs;
const barrierPollMs = 20;

/** Binds claims to volumes. One worker handles both kinds of key: `namespace/claim` and `volume`. */
export function volumeBinder(context: ControllerContext): Controller {
  const { client, informers } = context;
  const volumes = informers.get<PersistentVolume>(volumeRef);
  const claims = informers.get<PersistentVolumeClaim>(claimRef);
  const classes = informers.get<StorageClass>(resourceRefs.storageClasses);
  const volumesFor = informers.index<PersistentVolume>(volumeRef, "offer", (volume) => [offerKey(volume)]);
  const claimsFor = informers.index<PersistentVolumeClaim>(claimRef, "demand", (claim) => [
    objectKey(claim),
    claim.spec?.volumeName || classKey(claim),
  ]);
  const recorder = context.recorder("persistentvolume-controller");
  let barrier = new WriteBarrier(context);

  async function reconcile(key: string): Promise<number | void> {
    if (!(await barrier.isOpen())) return barrierPollMs;
    barrier = new WriteBarrier(context);
    const [claim, volume] = [claims.lister.get(key), volumes.lister.get(key)];
    if (claim !== undefined)
      await apply(claimRef, claim, planClaim(claim, await candidates(claim), classes.lister.list()));
    if (volume !== undefined) await apply(volumeRef, volume, planVolume(volume, await claimOf(volume)));
  }

  async function candidates(claim: PersistentVolumeClaim): Promise<readonly PersistentVolume[]> {
    const name = claim.spec?.volumeName;
    if (!name) return [objectKey(claim), classKey(claim)].flatMap(volumesFor);
    const volume =
      volumes.lister.get(name) ?? (await client.get<PersistentVolume>(volumeRef, { name }).catch(ignore(404)));
    return volume === undefined ? [] : [volume];
  }

  /** Releasing a volume can delete its data, so a claim that the cache lacks is read from the API server. */
  async function claimOf(volume: PersistentVolume): Promise<PersistentVolumeClaim | undefined> {
    const uid = volume.spec?.claimRef?.uid;
    const cached = claims.lister.get(offerKey(volume));
    if (!uid || uidOf(cached ?? {}) === uid) return cached;
    return client.get<PersistentVolumeClaim>(claimRef, splitKey(offerKey(volume))).catch(ignore(404));
  }

  async function apply(ref: ResourceRef, subject: Owner, { volume, claim, event }: BindingPlan): Promise<void> {
    if (volume !== undefined) await write(volumeRef, volume);
    if (claim !== undefined) await write(claimRef, claim);
    if (event !== undefined)
      recorder.event(referenceTo(subject, "v1", ref.kind), event.type, event.reason, event.message);
  }

  async function write(ref: ResourceRef, wanted: Owner): Promise<void> {
    let stored = informers.get<Owner>(ref).lister.get(objectKey(wanted));
    const { status } = wanted;
    if (stableJson({ ...stored, status }) !== stableJson(wanted))
      stored = await barrier.track(ref, wanted, client.update(ref, wanted));
    if (stableJson(stored?.status) !== stableJson(status))
      await barrier.track(ref, wanted, client.update(ref, { ...stored, status }, { subresource: "status" }));
  }

  const controller = queueController(context, "persistentvolume-binder", { concurrency: 1, reconcile });
  const enqueue = (objects: readonly Owner[]): void =>
    objects.forEach((object) => controller.queue.add(objectKey(object)));
  claims.onChange(({ object }) => enqueue([object, ...volumesFor(objectKey(object))]));
  volumes.onChange(({ object }) => enqueue([object, ...[objectKey(object), offerKey(object)].flatMap(claimsFor)]));
  classes.onChange(({ object }) => enqueue([`class:${objectKey(object)}`, "class:"].flatMap(claimsFor)));
  return controller;
}

/** The key of the claim that the volume is reserved for, or its class if it is free. */
function offerKey(volume: PersistentVolume): string {
  const reference = volume.spec?.claimRef;
  return reference === undefined ? classKey(volume) : `${reference.namespace}/${reference.name}`;
}

function classKey(object: PersistentVolume | PersistentVolumeClaim): string {
  return `class:${storageClassOf(object)}`;
}
