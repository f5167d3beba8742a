// Maintains the status of ResourceQuotas. The API server charges a quota when it admits an object. This controller
// recounts usage when a quota is created or changed, when an object is deleted, and periodically, to release charges
// for objects that were never stored.
import { isQuotaOf, quotaUsage, resources } from "@triarch/api";
import { parseTime, type DeviceClass, type JsonObject, type ResourceQuota } from "@triarch/apimachinery";
import {
  type Informer,
  type InformerEvent,
  type KubeObject,
  namespaceIndex,
  objectKey,
  type ResourceRef,
  resourceRefs,
} from "@triarch/client";
import { planQuota, stableJson } from "@triarch/reconcile";
import { discoverResources, resourceName, type ServedResource } from "../discovery.ts";
import { nowOf, queueController, type Controller, type ControllerContext } from "../controller.ts";

/** The delay before recounting after a charge. By then the object exists or its creation has failed. */
const settleMs = 5_000;
const syncPollMs = 50;
const recountMs = 300_000;

/** Events are frequent and needed for diagnosis, so no quota counts them. */
const uncounted = "events";

/** The resources that quotas can count, each in its group's preferred version. */
const counted: readonly ResourceRef[] = [
  ...new Map(
    resources
      .filter(({ namespaced, resource }) => namespaced && resource !== uncounted)
      .filter(({ verbs }) => ["create", "list", "watch", "delete"].every((verb) => verbs.includes(verb)))
      .map(({ group, version, resource, kind }) => {
        return [`${group}/${resource}`, { group, version, resource, kind, namespaced: true }] as const;
      })
      .reverse(), // the preferred version comes first, and a later entry overwrites an earlier one
  ).values(),
];

/** Custom resources are not watched, so their quotas are recounted, and discovery is refreshed, at this interval. */
const customRecountMs = 5_000;

/** Names like `count/carts.shop.example.com`. */
function customNames({ spec }: ResourceQuota): readonly string[] {
  const names = Object.keys(spec?.hard ?? {}).filter((name) => name.startsWith("count/"));
  return names.filter((name) => !counted.some((ref) => isQuotaOf(ref, name)));
}

export function resourceQuotaController(context: ControllerContext): Controller {
  const { client, informers, clock } = context;
  let discovered: { readonly atMs: number; readonly resources: Promise<readonly ServedResource[]> } | undefined;
  const quotas = informers.get<ResourceQuota>(resourceRefs.resourceQuotas);
  const classes = informers.get<DeviceClass>(resourceRefs.deviceClasses);
  const objects = new Map<ResourceRef, Informer<KubeObject>>();

  async function reconcile(key: string, signal: AbortSignal): Promise<number | void> {
    const quota = quotas.lister.get(key);
    if (quota === undefined) return;
    const names = Object.keys(quota.spec?.hard ?? {});
    const needed = counted
      .filter((ref) => names.some((name) => isQuotaOf(ref, name)))
      .map((ref) => objects.get(ref) ?? watch(ref, signal));
    if (!needed.every((informer) => informer.hasSynced)) return syncPollMs;
    const namespace = quota.metadata?.namespace ?? "";
    const objectsOf = (ref: ResourceRef): readonly KubeObject[] =>
      objects.get(ref)?.lister.byIndex(namespaceIndex, namespace) ?? [];
    const custom = customNames(quota);
    const resourceOf = (name: string): string | undefined => classes.lister.get(name)?.spec?.extendedResourceName;
    const status = planQuota(quota, counted, objectsOf, nowOf(clock), await countCustom(namespace, custom), resourceOf);
    if (stableJson(status) !== stableJson(quota.status)) {
      // Conditional on the quota's resourceVersion, because the API server may have charged it meanwhile.
      await client.update(resourceRefs.resourceQuotas, { ...quota, status }, { subresource: "status" });
    }
    const pods = counted.filter(({ resource }) => resource === "pods").flatMap(objectsOf);
    const expiryMs = pods.reduce((soonest, pod) => Math.min(soonest, untilUnchargedMs(pod)), Infinity);
    return Math.min(expiryMs, custom.length > 0 ? customRecountMs : recountMs);
  }

  /** A pod that stays terminating, as on a lost node, stops counting without any event. Its successor may need the quota. */
  function untilUnchargedMs({ metadata }: KubeObject): number {
    const graceMs = 1_000 * Number(metadata?.deletionGracePeriodSeconds ?? 0);
    const leftMs = (parseTime(metadata?.deletionTimestamp ?? "") ?? Infinity) + graceMs + 1_000 - clock.nowMs();
    return leftMs > 0 ? leftMs : Infinity;
  }

  /** Counts by listing one object and reading `remainingItemCount`. Resources that are not served are omitted. */
  async function countCustom(namespace: string, names: readonly string[]): Promise<ReadonlyMap<string, number>> {
    const counts = new Map<string, number>();
    if (names.length === 0) return counts;
    for (const { ref, verbs } of await served()) {
      const name = `count/${resourceName(ref)}`;
      if (!names.includes(name) || !ref.namespaced || !verbs.includes("list")) continue;
      const { items, metadata } = await client.list(ref, { namespace, limit: 1 });
      counts.set(name, items.length + (metadata.remainingItemCount ?? 0));
    }
    return counts;
  }

  function served(): Promise<readonly ServedResource[]> {
    const nowMs = clock.nowMs();
    if (discovered === undefined || nowMs - discovered.atMs >= customRecountMs) {
      discovered = { atMs: nowMs, resources: discoverResources(client).then(({ resources }) => resources) };
    }
    return discovered.resources;
  }

  /** Only events that release usage require a recount. */
  function frees(ref: ResourceRef, event: InformerEvent<KubeObject>): boolean {
    if (event.type !== "updated") return event.type === "deleted";
    if (ref.group !== "" || !["pods", "services", "persistentvolumeclaims"].includes(ref.resource)) return false;
    const usage = (object: KubeObject): string =>
      stableJson(
        [...quotaUsage(ref, object as JsonObject, clock.nowMs())].map(([name, { nanos }]) => [name, String(nanos)]),
      );
    return usage(event.previous) !== usage(event.object);
  }

  const controller = queueController(context, "resource-quota", { concurrency: 5, reconcile });
  quotas.onChange(({ type, object }) => {
    if (type === "deleted") return;
    const { hard, used } = object.status ?? {};
    const isNew = used === undefined || stableJson(hard) !== stableJson(object.spec?.hard);
    if (isNew) controller.queue.add(objectKey(object));
    else controller.queue.addAfter(objectKey(object), settleMs);
  });

  classes.onChange(() => {
    const affected = quotas.lister
      .list()
      .filter(({ spec }) => Object.keys(spec?.hard ?? {}).some((name) => isQuotaOf(resourceRefs.resourceClaims, name)));
    for (const quota of affected) controller.queue.add(objectKey(quota));
  });

  /** A resource is watched once a quota names it. Metadata is enough, except for pods, Services and claims. */
  function watch(ref: ResourceRef, signal: AbortSignal): Informer<KubeObject> {
    const informer = informers.open(ref, signal);
    objects.set(ref, informer);
    informer.onChange((event) => {
      const own = quotas.lister
        .byIndex(namespaceIndex, event.object.metadata?.namespace ?? "")
        .filter(({ spec }) => Object.keys(spec?.hard ?? {}).some((name) => isQuotaOf(ref, name)));
      if (own.length === 0) return;
      const delayMs = frees(ref, event) ? 0 : untilUnchargedMs(event.object);
      for (const key of own.map(objectKey)) {
        if (delayMs === 0) controller.queue.add(key);
        else if (delayMs < recountMs) controller.queue.addAfter(key, delayMs);
      }
    });
    return informer;
  }
  return controller;
}
