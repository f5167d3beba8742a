// The loop of every workload controller: route events to the owner's key, wait for the write barrier, reconcile.
import type { LabelSelector } from "@triarch/apimachinery";
import { type InformerEvent, type KubeObject, objectKey, type ResourceRef } from "@triarch/client";
import { controllerOf } from "@triarch/reconcile";
import { controllerIndex, queueController, type ControllerContext } from "../controller.ts";
import { OwnerControl, StaleOwner, type Owner } from "./owner-control.ts";
import { WriteBarrier } from "./write-barrier.ts";

/** The awaited write's event normally requeues the key; this covers events that are routed elsewhere. */
const barrierPollMs = 100;
/** A reconcile visits every dependent, so a large owner handles their updates in batches. */
const batchMsPerDependent = 0.2;
const batchMaxMs = 1_000;

/** What distinguishes one workload controller from another. */
export interface Workload<T extends Owner> {
  /** Also the source of its events, with `-controller` appended. */
  readonly name: string;
  readonly ref: ResourceRef;
  readonly dependents: readonly ResourceRef[];
  /** Absent if the owner adopts nothing. */
  readonly selectorOf?: (owner: T) => LabelSelector | undefined;
  /** May return the milliseconds after which to reconcile again. */
  readonly reconcile: (owner: T, control: OwnerControl) => Promise<number | void>;
}

/** `reconcile` always sees the effects of its previous run for the same owner. */
export function ownerController<T extends Owner>(
  context: ControllerContext,
  workload: Workload<T>,
): ReturnType<typeof queueController> {
  const { informers } = context;
  const { name, ref, selectorOf } = workload;
  const owners = informers.get<T>(ref);
  const adopters = selectorOf === undefined ? () => [] : informers.selecting(ref, selectorOf);
  const recorder = context.recorder(`${name}-controller`);
  const barriers = new Map<string, WriteBarrier>();

  async function reconcile(key: string, signal: AbortSignal): Promise<number | void> {
    if ((await barriers.get(key)?.isOpen()) === false) return barrierPollMs;
    barriers.delete(key);
    const owner = owners.lister.get(key);
    if (owner === undefined) return;
    const barrier = new WriteBarrier(context);
    barriers.set(key, barrier);
    return workload
      .reconcile(owner, new OwnerControl(owner, { context, ref, recorder, barrier, signal }))
      .catch((error: unknown) => {
        if (!(error instanceof StaleOwner)) throw error;
      });
  }

  function route(event: InformerEvent<KubeObject>, dependentCount: (uid: string) => number): void {
    for (const object of event.type === "updated" ? [event.previous, event.object] : [event.object]) {
      const owner = controllerOf(object);
      if (owner === undefined) for (const adopter of adopters(object)) controller.queue.add(objectKey(adopter));
      if (owner?.kind !== ref.kind) continue;
      const key = `${object.metadata?.namespace}/${owner.name}`;
      const delayMs = event.type === "added" ? 0 : Math.floor(dependentCount(owner.uid) * batchMsPerDependent);
      if (delayMs === 0) controller.queue.add(key);
      else controller.queue.addAfter(key, Math.min(batchMaxMs, delayMs));
    }
  }

  const controller = queueController(context, name, { concurrency: 16, reconcile });
  owners.onChange((event) => {
    const key = objectKey(event.object);
    const statusOnly =
      event.type === "updated" && event.previous.metadata?.generation === event.object.metadata?.generation;
    // Without the delay, each status write of a busy owner would trigger the next.
    if (statusOnly) controller.queue.addAfter(key, barrierPollMs);
    else controller.queue.add(key);
  });
  for (const dependent of workload.dependents) {
    const informer = informers.get(dependent);
    informer.onChange((event) => route(event, (uid) => informer.lister.count(controllerIndex, uid)));
  }
  return controller;
}
