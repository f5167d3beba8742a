import type { PersistentVolumeClaim, Pod, Volume } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { objectKey, resourceRefs } from "@triarch/client";
import { controllerOf, controllerReference, isBeingDeleted, nameOf, uidOf } from "@triarch/reconcile";
import { queueController, referenceTo, type Controller, type ControllerContext } from "../controller.ts";
import { hasCode } from "../toolkit/errors.ts";

const claimRef = resourceRefs.persistentVolumeClaims;

/** Creates the claim `POD-VOLUME` for each generic ephemeral volume. The pod owns it, so it is collected with the pod. */
export function ephemeralVolumeController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const pods = informers.get<Pod>(resourceRefs.pods);
  const claims = informers.get(claimRef);
  const podsNeeding = informers.index<Pod>(resourceRefs.pods, "ephemeral-claims", (pod) =>
    ephemeralVolumes(pod).map((volume) => `${objectKey(pod)}-${volume.name}`),
  );
  const recorder = context.recorder("ephemeral_volume");

  async function ensureClaim(pod: Pod, volume: Volume): Promise<void> {
    const template = volume.ephemeral?.volumeClaimTemplate;
    const claim: PersistentVolumeClaim = {
      ...template,
      metadata: {
        ...template?.metadata,
        name: `${nameOf(pod)}-${volume.name}`,
        namespace: pod.metadata?.namespace ?? "",
        ownerReferences: [controllerReference(pod, "v1", "Pod")],
      },
    };
    const stored = claims.lister.get(objectKey(claim)) ?? (await client.create(claimRef, claim));
    if (controllerOf(stored)?.uid !== uidOf(pod))
      throw new Error(`PVC ${objectKey(claim)} was not created for pod ${objectKey(pod)} (pod is not owner)`);
  }

  async function reconcile(key: string): Promise<void> {
    const pod = pods.lister.get(key);
    if (pod === undefined || isBeingDeleted(pod)) return;
    for (const volume of ephemeralVolumes(pod)) {
      await ensureClaim(pod, volume).catch((error: unknown) => {
        if (!hasCode(error, 409))
          recorder.event(
            referenceTo(pod, "v1", "Pod"),
            "Warning",
            "FailedBinding",
            `ephemeral volume ${volume.name}: ${messageOf(error)}`,
          );
        throw error;
      });
    }
  }

  const controller = queueController(context, "ephemeral-volume", { concurrency: 5, reconcile });
  pods.onChange(({ type, object }) => {
    if (type === "added" && ephemeralVolumes(object).length > 0) controller.queue.add(objectKey(object));
  });
  claims.onChange(({ type, object }) => {
    if (type === "deleted") for (const pod of podsNeeding(objectKey(object))) controller.queue.add(objectKey(pod));
  });
  return controller;
}

function ephemeralVolumes(pod: Pod): readonly Volume[] {
  return (pod.spec?.volumes ?? []).filter((volume) => volume.ephemeral !== undefined);
}
