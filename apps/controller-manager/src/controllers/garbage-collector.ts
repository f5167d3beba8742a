// Deletes objects whose owners are gone. It watches every resource that can be listed, watched and deleted. The owner
// graph only selects candidates; each decision uses a fresh read of the owners, and each write is conditional on
// the candidate's version.
import type { OwnerReference } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { apiVersionOf, type InformerEvent, type KubeObject, type ResourceRef } from "@triarch/client";
import { deletionPhase, OwnerGraph, planGarbage, timeMs, type GraphNode, type OwnerState } from "@triarch/reconcile";
import { queueController, referenceTo, type Controller, type ControllerContext } from "../controller.ts";
import { discoverResources, resourceName } from "../discovery.ts";
import { AbsentOwners } from "../absent-owners.ts";
import { GarbageActions } from "../garbage-actions.ts";
import { noticeController, type WatchedResource } from "../notices.ts";
import { ignore } from "../toolkit/errors.ts";
import { limitNamespaceEvents } from "../toolkit/event-limit.ts";

/** Discovery is repeated at this interval, because resources can be added and removed. */
const discoveryIntervalMs = 30_000;
/** Work starts after this time even when some resource cannot be listed. */
const initialSyncMs = 30_000;
/** How often to check whether the initial lists have finished. */
const syncPollMs = 50;
const workers = 20;
/** Events are numerous and own nothing. */
const ignoredResources: ReadonlySet<string> = new Set(["events", "events.events.k8s.io"]);
const ownerlessMessage =
  "Deleting the object, because no owner with the referenced uid exists: to keep it, create it without metadata.ownerReferences";

interface Monitored extends WatchedResource {
  readonly stop: AbortController;
}

export function garbageCollector(context: ControllerContext): Controller {
  const { client, informers, clock, logger } = context;
  const graph = new OwnerGraph();
  const monitored = new Map<string, Monitored>();
  const absent = new AbsentOwners();
  const actions = new GarbageActions(client);
  const recorder = limitNamespaceEvents(context.recorder("garbage-collector-controller"), clock);
  const notices = noticeController(context, monitored);
  /** The uids of objects that appeared without their owners, until those are found or the object is deleted. */
  const ownerless = new Set<string>();

  async function reconcile(uid: string): Promise<void> {
    const node = graph.get(uid);
    const ref = monitored.get(node?.resource ?? "")?.ref;
    if (node === undefined || ref === undefined || node.phase === "deleting") return;
    if (node.phase === "live" && graph.ownersStand(node)) return void ownerless.delete(uid);
    // The informer's version saves half of the requests. An Event has no condition, so one that may need it is read.
    const cached = node.phase === "live" && !ownerless.has(uid) ? cachedObjectOf(node) : undefined;
    if (cached?.metadata?.uid === uid && deletionPhase(cached.metadata) === "live") {
      const outcome = await collect(node, ref, cached)
        .then(() => "done")
        .catch(ignore(409));
      if (outcome === "done") return;
    }
    const object = await actions.read(ref, node);
    // The informer will report a deletion.
    if (object !== undefined) await collect(node, ref, object);
  }

  function cachedObjectOf({ resource, namespace, name }: GraphNode): KubeObject | undefined {
    return monitored.get(resource)?.informer.lister.get(namespace === "" ? name : `${namespace}/${name}`);
  }

  async function collect(node: GraphNode, ref: ResourceRef, object: KubeObject): Promise<void> {
    const { uid } = node;
    const owners = new Map<string, OwnerState>();
    if (deletionPhase(object.metadata) === "live") {
      for (const reference of object.metadata?.ownerReferences ?? [])
        owners.set(reference.uid, await ownerState(node, reference));
    }
    if ([...owners.values()].some((state) => state !== "dangling")) ownerless.delete(uid);
    const dependents = graph.dependents(uid);
    const plan = planGarbage(object.metadata ?? {}, owners, dependents);
    switch (plan.kind) {
      case "none":
        return;
      case "visit":
        for (const dependent of plan.uids) controller.queue.add(dependent);
        return;
      case "dropOwners":
        return actions.dropOwners(ref, object, plan.uids);
      case "removeFinalizer":
        return actions.removeFinalizer(ref, object, plan.finalizer);
      case "delete":
        logger.debug({ resource: node.resource, namespace: node.namespace, name: node.name }, "garbage deleted");
        if (ownerless.delete(uid))
          recorder.event(
            referenceTo(object, apiVersionOf(ref), ref.kind),
            "Warning",
            "OwnerNotFound",
            ownerlessMessage,
          );
        return actions.remove(ref, object, plan);
      case "orphanDependents":
        for (const dependent of plan.dependents) {
          const target = monitored.get(dependent.resource)?.ref;
          if (target !== undefined) await actions.release(target, dependent, uid);
        }
        return actions.removeFinalizer(ref, object, "orphan");
    }
  }

  /** @throws Error if no served resource has the owner's kind, because its absence cannot be confirmed then */
  async function ownerState(node: GraphNode, reference: OwnerReference): Promise<OwnerState> {
    const group = reference.apiVersion.includes("/") ? (reference.apiVersion.split("/")[0] ?? "") : "";
    const owner = [...monitored.values()].find(({ ref }) => ref.group === group && ref.kind === reference.kind)?.ref;
    if (owner === undefined) {
      reportUnknownKind(node, reference);
      throw new Error(
        `${node.resource} ${node.namespace}/${node.name}: owner ${reference.apiVersion} ${reference.kind} is not a served kind`,
      );
    }
    if (owner.namespaced && node.namespace === "") {
      recorder.event(
        { kind: node.kind, name: node.name, uid: node.uid },
        "Warning",
        "OwnerRefInvalidNamespace",
        `ownerRef [${reference.apiVersion}/${reference.kind}, name: ${reference.name}, uid: ${reference.uid}] does not exist in namespace ""`,
      );
      return "forbidden";
    }
    const where = { namespace: owner.namespaced ? node.namespace : "", name: reference.name, uid: reference.uid };
    if (absent.has(owner, where)) return "dangling";
    const found = await actions.read(owner, where);
    if (found !== undefined) return deletionPhase(found.metadata) === "foreground" ? "waiting" : "solid";
    absent.add(owner, where);
    return "dangling";
  }

  /** Discovery may not have found the kind of a new object's owner yet. */
  function reportUnknownKind(node: GraphNode, { apiVersion, kind }: OwnerReference): void {
    const source = monitored.get(node.resource);
    const object = cachedObjectOf(node);
    if (source === undefined || object === undefined) return;
    if (clock.nowMs() - timeMs(object.metadata?.creationTimestamp) < 2 * discoveryIntervalMs) return;
    const message = `The owner's kind ${apiVersion} ${kind} is not served, so the object is kept: install that kind, or remove the reference`;
    recorder.event(referenceTo(object, apiVersionOf(source.ref), node.kind), "Warning", "OwnerKindNotFound", message);
  }

  function onEvent(resource: string, ref: ResourceRef, event: InformerEvent<KubeObject>): void {
    const { uid = "", namespace = "", name = "", ownerReferences = [] } = event.object.metadata ?? {};
    const touched =
      event.type === "deleted"
        ? graph.forget(uid)
        : graph.observe({
            uid,
            resource,
            kind: ref.kind,
            namespace,
            name,
            owners: ownerReferences,
            phase: deletionPhase(event.object.metadata),
          });
    if (event.type === "deleted") ownerless.delete(uid);
    else if (event.type === "added" && touched.includes(uid) && ownerReferences.length > 0) ownerless.add(uid);
    notices.changed(resource, event.object);
    for (const key of touched) controller.queue.add(key);
  }

  async function refresh(signal: AbortSignal): Promise<void> {
    const { resources, stale } = await discoverResources(client, signal);
    const served = new Set<string>();
    for (const { ref, verbs } of resources) {
      const name = resourceName(ref);
      if (!["list", "watch", "delete"].every((verb) => verbs.includes(verb)) || ignoredResources.has(name)) continue;
      served.add(name);
      if (!monitored.has(name)) monitor(name, ref, signal);
    }
    // An unreachable aggregated server may still serve its resources, so keep watching them.
    if (stale.length > 0) return;
    for (const [name, { stop }] of monitored) {
      if (served.has(name)) continue;
      stop.abort();
      monitored.delete(name);
      for (const node of [...graph.nodes()]) {
        if (node.resource === name) for (const uid of graph.forget(node.uid)) controller.queue.add(uid);
      }
    }
  }

  function monitor(name: string, ref: ResourceRef, signal: AbortSignal): void {
    const stop = new AbortController();
    const informer = informers.open(ref, AbortSignal.any([signal, stop.signal]));
    monitored.set(name, { ref, stop, informer });
    informer.onChange((event) => {
      // The objects of a resource that is no longer served may still be stored, so their dependents must stay.
      if (!stop.signal.aborted && informer.isServed) onEvent(name, ref, event);
    });
  }

  async function keepFresh(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await context.platform.timers.sleep(discoveryIntervalMs, { signal }).catch(() => undefined);
      if (!signal.aborted) await refresh(signal).catch((error: unknown) => warn(error));
    }
  }

  const warn = (error: unknown): void => logger.warn({ error: messageOf(error) }, "discovery failed, going on");

  /** Until every resource is listed, the graph lacks dependents, and an owner could be deleted before them. */
  async function sync(signal: AbortSignal): Promise<void> {
    const untilMs = clock.monotonicMs() + initialSyncMs;
    while (!signal.aborted && clock.monotonicMs() < untilMs) {
      if (monitored.size === 0) await refresh(signal).catch((error: unknown) => warn(error));
      if (monitored.size > 0 && [...monitored.values()].every((monitor) => monitor.informer.hasSynced)) return;
      await context.platform.timers.sleep(syncPollMs, { signal }).catch(() => undefined);
    }
    const missing = [...monitored].filter(([, monitor]) => !monitor.informer.hasSynced).map(([name]) => name);
    if (!signal.aborted) logger.warn({ missing }, "not all resources are listed, collecting garbage anyway");
  }

  const controller = queueController(context, "garbage-collector", { concurrency: workers, reconcile });
  return {
    name: controller.name,
    run: async (signal) => {
      await sync(signal);
      await Promise.all([controller.run(signal), notices.run(signal), keepFresh(signal)]);
    },
  };
}
