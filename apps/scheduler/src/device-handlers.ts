// Applies the events of devices, classes and claims to the inventory, and requeues the pods that they could help.
import { isDeepStrictEqual } from "node:util";
import type { Claim, DeviceInventory } from "@triarch/device-allocation";
import { type InformerEvent, objectKey } from "@triarch/client";
import { resourceClaimsOf } from "@triarch/scheduling";
import type { SchedulingQueue } from "./scheduling-queue.ts";
import type { Sources } from "./sources.ts";

interface State {
  readonly sources: Sources;
  readonly inventory: DeviceInventory;
  readonly queue: SchedulingQueue;
}

export function addDeviceHandlers(state: State, afterEvent: () => void): void {
  const { sources, inventory, queue } = state;
  const { resourceSlices, deviceClasses, deviceTaintRules, resourceClaims } = sources;
  resourceSlices.onChange((event) => inventory.catalog.setSlice(objectKey(event.object), current(event)));
  deviceClasses.onChange((event) => inventory.setClass(objectKey(event.object), current(event)));
  deviceTaintRules.onChange((event) => inventory.catalog.setRule(objectKey(event.object), current(event)));
  for (const informer of [resourceSlices, deviceClasses, deviceTaintRules])
    informer.onChange(() => queue.notify("devices"));
  // A class may provide an extended resource that the nodes lack.
  deviceClasses.onChange(() => queue.notify("node"));
  resourceClaims.onChange((event) => onClaim(state, event));
  for (const informer of [resourceSlices, deviceClasses, deviceTaintRules, resourceClaims])
    informer.onChange(afterEvent);
}

/** Requeues the pending pods that name the claim, once all of their claims exist. */
export function requeueClaimUsers({ sources, inventory, queue }: State, claimKey: string): void {
  for (const pod of sources.pods.lister.byIndex("resourceClaim", claimKey)) {
    if (typeof resourceClaimsOf(pod, inventory) !== "string") queue.podChanged(objectKey(pod));
  }
}

function onClaim(state: State, event: InformerEvent<Claim>): void {
  const key = objectKey(event.object);
  const [before, after] = [state.inventory.claim(key), current(event)];
  state.inventory.setClaim(key, after);
  const isFreed = before?.status?.allocation !== undefined && after?.status?.allocation === undefined;
  if (isFreed || after === undefined) state.queue.notify("devices");
  if (before === undefined || !isDeepStrictEqual(before.status, after?.status)) requeueClaimUsers(state, key);
}

function current<T>({ type, object }: InformerEvent<T>): T | undefined {
  return type === "deleted" ? undefined : object;
}
