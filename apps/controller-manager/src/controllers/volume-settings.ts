import {
  isLocalPathVolume,
  isReservedFor,
  storageClassOf,
  volumeCopies,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
} from "@triarch/apimachinery";
import { objectKey, resourceRefs, splitKey } from "@triarch/client";
import { nameOf, planBackupInterval, planGrowth } from "@triarch/reconcile";
import { queueController, referenceTo, type Controller, type ControllerContext } from "../controller.ts";

const { persistentVolumes: volumeRef, persistentVolumeClaims: claimRef } = resourceRefs;

/** Gives each bound local-path volume the size and the backup interval of its claim. The keys are the claims'. */
export function volumeSettingsController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const volumes = informers.get<PersistentVolume>(volumeRef);
  const claims = informers.get<PersistentVolumeClaim>(claimRef);
  const classes = informers.get<StorageClass>(resourceRefs.storageClasses);
  const claimsOf = informers.index<PersistentVolumeClaim>(claimRef, "class", (claim) => [storageClassOf(claim)]);
  const recorder = context.recorder("local-path-provisioner");

  async function reconcile(key: string): Promise<void> {
    const claim = claims.lister.get(key);
    const volume = volumes.lister.get(claim?.spec?.volumeName ?? "");
    if (claim === undefined || volume === undefined || !isLocalPathVolume(volume) || !isReservedFor(volume, claim))
      return;
    const subject = referenceTo(claim, "v1", claimRef.kind);
    const { interval, event } = planBackupInterval(claim, classes.lister.get(storageClassOf(claim)));
    if (event !== undefined) recorder.event(subject, event.type, event.reason, event.message);
    const growth = planGrowth(volume, claim);
    if (growth?.kind === "volume" || interval !== volume.metadata?.annotations?.[volumeCopies.intervalAnnotation]) {
      const metadata = {
        resourceVersion: volume.metadata?.resourceVersion,
        annotations: { [volumeCopies.intervalAnnotation]: interval ?? null },
      };
      const spec = growth?.kind === "volume" ? { capacity: { storage: growth.storage } } : {};
      await client.patch(volumeRef, { name: nameOf(volume) }, { metadata, spec }, { type: "merge" });
    }
    if (growth?.kind !== "claim") return;
    const patch = {
      metadata: { resourceVersion: subject.resourceVersion },
      status: { capacity: { storage: growth.storage } },
    };
    await client.patch(claimRef, splitKey(key), patch, { type: "merge", subresource: "status" });
    recorder.event(subject, "Normal", "VolumeResizeSuccessful", `The volume's size is now ${growth.storage}`);
  }

  const controller = queueController(context, "volume-settings", { concurrency: 4, reconcile });
  claims.onChange(({ object }) => controller.queue.add(objectKey(object)));
  volumes.onChange(({ object }) => {
    const claim = isLocalPathVolume(object) ? object.spec?.claimRef : undefined;
    if (claim !== undefined) controller.queue.add(`${claim.namespace}/${claim.name}`);
  });
  classes.onChange(({ object }) => {
    for (const claim of claimsOf(nameOf(object))) controller.queue.add(objectKey(claim));
  });
  return controller;
}
