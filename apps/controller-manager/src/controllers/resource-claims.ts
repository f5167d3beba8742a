// The two loops of ResourceClaims: one gives a pod its claims, and one frees a claim that its pods have left.
import type { Pod, ResourceClaimTemplate } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { objectKey, resourceRefs, splitKey } from "@triarch/client";
import {
  type Claim,
  claimFinalizer,
  claimOwnerOf,
  isPodConsumer,
  podClaimKeys,
  podConsumer,
} from "@triarch/device-allocation";
import { isDoneWithClaims, planClaimRelease, planPodClaims, uidOf } from "@triarch/reconcile";
import {
  type Controller,
  type ControllerContext,
  controllerIndex,
  queueController,
  referenceTo,
} from "../controller.ts";
import { hasCode, ignore } from "../toolkit/errors.ts";

const claimRef = resourceRefs.resourceClaims;
const concurrency = 16;
/** A consumer that the cache lacks is checked again after this time, since a relist may hide its whole life. */
const uncachedConsumerMs = 30_000;

/** Creates the claims of a pod's templates, and reserves the claims of a pod that was bound without the scheduler. */
export function podClaimsController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const pods = informers.get<Pod>(resourceRefs.pods);
  const claims = informers.get<Claim>(claimRef);
  const templates = informers.get<ResourceClaimTemplate>(resourceRefs.resourceClaimTemplates);
  const podsUsing = informers.index<Pod>(resourceRefs.pods, "resource-claims", podClaimKeys);
  const podsAwaiting = informers.index<Pod>(resourceRefs.pods, "resource-claim-templates", templateKeys);
  const recorder = context.recorder("resource_claim");
  const warn = (pod: Pod, entry: string, problem: string): void =>
    recorder.event(
      referenceTo(pod, "v1", "Pod"),
      "Warning",
      "FailedResourceClaimCreation",
      `PodResourceClaim ${entry}: ${problem}`,
    );

  async function create(pod: Pod, entry: string, claim: Claim): Promise<void> {
    try {
      await client.create(claimRef, claim);
    } catch (error) {
      if (!hasCode(error, 409)) warn(pod, entry, `create ResourceClaim: ${messageOf(error)}`);
      // An earlier reconcile may have created it, before the cache shows that.
      const stored = hasCode(error, 409) ? await client.get<Claim>(claimRef, splitKey(objectKey(claim))) : undefined;
      if (stored === undefined || claimOwnerOf(stored)?.uid !== uidOf(pod)) throw error;
    }
  }

  async function reconcile(key: string): Promise<void> {
    const pod = pods.lister.get(key);
    if (pod === undefined) return;
    const { namespace } = splitKey(key);
    const plan = planPodClaims(pod, {
      claim: (name) => claims.lister.get(`${namespace}/${name}`),
      template: (name) => templates.lister.get(`${namespace}/${name}`),
      ownedClaims: claims.lister
        .byIndex(controllerIndex, uidOf(pod))
        .filter(({ metadata }) => metadata?.namespace === namespace),
    });
    for (const { name, resourceClaimTemplateName } of plan.missingTemplates) {
      warn(pod, name, `resource claim template "${resourceClaimTemplateName}" not found`);
    }
    for (const { entry, claim } of plan.create) await create(pod, entry, claim);
    if (plan.statuses.length > 0) {
      const patch = { metadata: { uid: uidOf(pod) }, status: { resourceClaimStatuses: plan.statuses } };
      await client.patch(resourceRefs.pods, splitKey(key), patch, { type: "strategic", subresource: "status" });
    }
    for (const claim of plan.reserve) {
      await patchClaim(context, claim, {}, { reservedFor: [...(claim.status?.reservedFor ?? []), podConsumer(pod)] });
    }
  }

  const controller = queueController(context, "resourceclaim-pod", { concurrency, reconcile });
  const enqueue = (pod: Pod): void => controller.queue.add(objectKey(pod));
  pods.onChange((event) => {
    if (event.object.spec?.resourceClaims === undefined || event.type === "deleted") return;
    if (event.type === "added" || event.previous.spec?.nodeName !== event.object.spec.nodeName) enqueue(event.object);
    else if (podClaimKeys(event.previous).length > podClaimKeys(event.object).length) enqueue(event.object);
  });
  claims.onChange(({ object }) => podsUsing(objectKey(object)).forEach(enqueue));
  claims.onChange(({ type, object }) => {
    // The cache may not yet show the pod's status that names the claim.
    const owner = type === "deleted" ? claimOwnerOf(object) : undefined;
    if (owner !== undefined) controller.queue.add(`${object.metadata?.namespace}/${owner.name}`);
  });
  templates.onChange(({ type, object }) => {
    if (type === "added") podsAwaiting(objectKey(object)).forEach(enqueue);
  });
  return controller;
}

/** Ends the reservations of pods that are done, deallocates a claim after its last consumer, and deletes a generated one. */
export function claimReleaseController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const pods = informers.get<Pod>(resourceRefs.pods);
  const claims = informers.get<Claim>(claimRef);
  const claimsOfPod = informers.index<Claim>(claimRef, "pod-uids", (claim) => [
    ...new Set([...(claim.status?.reservedFor ?? []), claimOwnerOf(claim)].flatMap((pod) => pod?.uid ?? [])),
  ]);

  async function reconcile(key: string): Promise<number | undefined> {
    let claim = claims.lister.get(key);
    if (claim === undefined) return undefined;
    const { namespace = "" } = splitKey(key);
    const cached = ({ name, uid }: { readonly name: string; readonly uid: string }): Pod | undefined => {
      const pod = pods.lister.get(`${namespace}/${name}`);
      return pod?.metadata?.uid === uid ? pod : undefined;
    };
    const consumers = new Map<string, Pod>();
    let isCacheBehind = false;
    for (const consumer of (claim.status?.reservedFor ?? []).filter(isPodConsumer)) {
      // Only the API server can tell a deleted pod from one that the cache has not seen yet.
      const known = cached(consumer);
      const pod =
        known ?? (await client.get<Pod>(resourceRefs.pods, { namespace, name: consumer.name }).catch(ignore(404)));
      if (pod?.metadata?.uid !== consumer.uid) continue;
      consumers.set(consumer.uid, pod);
      isCacheBehind ||= known === undefined;
    }
    const owner = claimOwnerOf(claim);
    const plan = planClaimRelease(claim, (uid) => consumers.get(uid), owner && cached(owner));
    if (plan.status !== undefined) claim = await patchClaim(context, claim, {}, plan.status);
    if (plan.removesFinalizer) {
      await patchClaim(context, claim, {
        finalizers: claim.metadata?.finalizers?.filter((name) => name !== claimFinalizer),
      });
    }
    if (plan.deletes)
      await client.delete(claimRef, splitKey(key), { preconditions: { uid: uidOf(claim) } }).catch(ignore(404));
    return isCacheBehind ? uncachedConsumerMs : undefined;
  }

  const controller = queueController(context, "resourceclaim", { concurrency, reconcile });
  claims.onChange(({ object }) => controller.queue.add(objectKey(object)));
  pods.onChange((event) => {
    const wasBound = event.type === "updated" && event.previous.spec?.nodeName !== event.object.spec?.nodeName;
    if (event.type !== "deleted" && !wasBound && !isDoneWithClaims(event.object)) return;
    for (const claim of claimsOfPod(uidOf(event.object))) controller.queue.add(objectKey(claim));
  });
  return controller;
}

/** Conditional on the claim's version, so that a reservation that was added in the meantime is never lost. */
function patchClaim({ client }: ControllerContext, claim: Claim, metadata: object, status?: object): Promise<Claim> {
  const patch = { metadata: { ...metadata, resourceVersion: claim.metadata?.resourceVersion }, status };
  const options = { type: "merge", ...(status && { subresource: "status" }) } as const;
  return client.patch<Claim>(claimRef, splitKey(objectKey(claim)), patch, options);
}

function templateKeys({ metadata, spec }: Pod): string[] {
  return (spec?.resourceClaims ?? []).flatMap(({ resourceClaimTemplateName: name }) =>
    name === undefined ? [] : `${metadata?.namespace}/${name}`,
  );
}
