// Maintains the `Unused` condition of bound claims. Its transition time tells since when no pod has needed the claim.
import type { PersistentVolumeClaim, Pod } from "@triarch/apimachinery";
import { objectKey, resourceRefs } from "@triarch/client";
import { claimNamesOf, planClaimUsage } from "@triarch/reconcile";
import { nowOf, queueController, type Controller, type ControllerContext } from "../controller.ts";
import { ignore } from "../toolkit/errors.ts";

const ref = resourceRefs.persistentVolumeClaims;

export function claimUsageController(context: ControllerContext): Controller {
  const { client, informers, clock } = context;
  const claims = informers.get<PersistentVolumeClaim>(ref);
  const podsNaming = informers.index<Pod>(resourceRefs.pods, "claims", claimKeysOf);

  async function reconcile(key: string): Promise<void> {
    const claim = claims.lister.get(key);
    const conditions = claim && planClaimUsage(claim, podsNaming(key), nowOf(clock));
    if (claim === undefined || conditions === undefined) return;
    const next = { ...claim, status: { ...claim.status, conditions } };
    await client.update(ref, next, { subresource: "status" }).catch(ignore(404));
  }

  const controller = queueController(context, "pvc-usage", { concurrency: 2, reconcile });
  claims.onChange(({ object }) => controller.queue.add(objectKey(object)));
  informers.get<Pod>(resourceRefs.pods).onChange(({ object }) => {
    for (const key of claimKeysOf(object)) controller.queue.add(key);
  });
  return controller;
}

export function claimKeysOf(pod: Pod): readonly string[] {
  return claimNamesOf(pod).map((name) => `${pod.metadata?.namespace}/${name}`);
}
