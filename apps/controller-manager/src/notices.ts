// Records a Warning event when a state that `noticesOf` finds has lasted. It reads the garbage collector's informers, which
// cover every resource, and has an entry and a timer only for each object in such a state.
import {
  apiVersionOf,
  type KubeObject,
  objectKey,
  type ResourceRef,
  type SharedInformer,
  splitKey,
} from "@triarch/client";
import { nameOf, noticesOf, serviceNameLabel, uidOf, type Surroundings } from "@triarch/reconcile";
import { queueController, referenceTo, type Controller, type ControllerContext } from "./controller.ts";
import { indexSlices } from "./service-pods.ts";
import { ignore } from "./toolkit/errors.ts";
import { limitNamespaceEvents } from "./toolkit/event-limit.ts";

/** Events expire after an hour. */
const repeatMs = 1_800_000;
const firstCheckMs = 10_000;
const unsyncedRetryMs = 30_000;
const ingresses = "ingresses.networking.k8s.io";
const ingressClasses = "ingressclasses.networking.k8s.io";
/** When an object of the first resource changes, those of the second are examined again. */
const affected = new Map([
  [ingressClasses, ingresses],
  ["storageclasses.storage.k8s.io", "persistentvolumeclaims"],
]);

export interface WatchedResource {
  readonly ref: ResourceRef;
  readonly informer: SharedInformer<KubeObject>;
}

interface Waiting {
  readonly resource: string;
  readonly key: string;
  /** The wait starts again when this changes. */
  readonly state: string;
  dueMs: number;
}

export interface Notices extends Controller {
  changed(resource: string, object: KubeObject): void;
}

export function noticeController(context: ControllerContext, watched: ReadonlyMap<string, WatchedResource>): Notices {
  const { client, clock } = context;
  const recorder = limitNamespaceEvents(context.recorder("notice-controller"), clock);
  const waiting = new Map<string, Waiting>();
  const listerOf = (resource: string) => watched.get(resource)?.informer.lister;
  const cluster: Surroundings = {
    has: (resource, name) => listerOf(resource)?.get(name) !== undefined,
    ingressClasses: () => (listerOf(ingressClasses)?.list() ?? []).map(nameOf).sort(),
    // Requested on use, so that the garbage collector does not wait for this informer.
    slicesOf: (key) => indexSlices(context)(key),
  };

  function examine(resource: string, key: string): Waiting | undefined {
    const id = `${resource} ${key}`;
    const object = listerOf(resource)?.get(key);
    const notices = object === undefined ? [] : noticesOf(resource, object, cluster);
    if (object === undefined || notices.length === 0) {
      waiting.delete(id);
      return undefined;
    }
    const state = [uidOf(object), object.metadata?.generation, ...notices.map(({ message }) => message)].join();
    if (waiting.get(id)?.state !== state) {
      const afterMs = Math.max(...notices.map((notice) => notice.afterMs));
      waiting.set(id, { resource, key, state, dueMs: clock.monotonicMs() + afterMs });
      // A timer cannot be cancelled, and most states end within seconds.
      controller.queue.addAfter(id, Math.min(afterMs, firstCheckMs));
    }
    return waiting.get(id);
  }

  async function reconcile(id: string): Promise<number | void> {
    const known = waiting.get(id);
    const entry = known && examine(known.resource, known.key);
    const source = entry && watched.get(entry.resource);
    if (entry === undefined || source === undefined) return;
    const leftMs = entry.dueMs - clock.monotonicMs();
    if (leftMs > 0) return Math.min(leftMs, repeatMs);
    if (!context.informers.synced || watched.get(ingressClasses)?.informer.hasSynced !== true) return unsyncedRetryMs;
    const { ref, informer } = source;
    // Only the metadata of an Ingress is cached.
    const object =
      entry.resource === ingresses
        ? await client.get(ref, splitKey(entry.key)).catch(ignore(404))
        : informer.lister.get(entry.key);
    if (object === undefined) return;
    const notices = noticesOf(entry.resource, object, cluster);
    for (const { reason, message } of notices)
      recorder.event(referenceTo(object, apiVersionOf(ref), ref.kind), "Warning", reason, message);
    entry.dueMs = clock.monotonicMs() + repeatMs;
    if (notices.length > 0) return repeatMs;
    if (waiting.get(id) === entry) waiting.delete(id);
  }

  const controller = queueController(context, "notices", { concurrency: 1, reconcile });
  return {
    ...controller,
    changed(resource, object) {
      examine(resource, objectKey(object));
      if (resource === "endpointslices.discovery.k8s.io")
        examine("services", `${object.metadata?.namespace}/${object.metadata?.labels?.[serviceNameLabel]}`);
      const others = affected.get(resource);
      if (others !== undefined) for (const other of listerOf(others)?.list() ?? []) examine(others, objectKey(other));
    },
  };
}
