// Applies informer events to the cache and the queue.
import { isDeepStrictEqual } from "node:util";
import type { Namespace, Node, Pod } from "@triarch/apimachinery";
import type { DeviceInventory } from "@triarch/device-allocation";
import { type InformerEvent, objectKey } from "@triarch/client";
import { type ClusterCache, type Profile, resourceClaimsOf, shapeKey } from "@triarch/scheduling";
import type { SchedulingQueue } from "./scheduling-queue.ts";
import type { Sources } from "./sources.ts";

/** A new pod waits this long for its ResourceClaims before it is reported as unschedulable. */
const claimWaitMs = 5_000;

interface State {
  readonly inventory: DeviceInventory;
  readonly cache: ClusterCache;
  readonly queue: SchedulingQueue;
  /** Undefined for a pod of another scheduler. */
  readonly profileOf: (pod: Pod) => Profile | undefined;
}

/** Registers the handlers. `afterEvent` runs after each event has been applied. */
export function addEventHandlers(sources: Sources, state: State, afterEvent: () => void): void {
  const { pods, nodes, namespaces, claims, volumes, storageClasses, csiNodes, csiDrivers, capacities } = sources;
  const storage = [claims, volumes, storageClasses, csiNodes, csiDrivers, capacities, sources.attachments];
  pods.onChange((event) => onPod(state, event));
  nodes.onChange((event) => onNode(state, event));
  namespaces.onChange((event) => onNamespace(state, event));
  for (const informer of storage) informer.onChange(() => state.queue.notify("storage"));
  for (const informer of [pods, nodes, namespaces, ...storage]) informer.onChange(afterEvent);
}

function onPod(state: State, event: InformerEvent<Pod>): void {
  const { cache, queue } = state;
  const pod = event.object;
  const key = objectKey(pod);
  const nodeName = pod.spec?.nodeName ?? "";
  if (event.type === "deleted" || (nodeName === "" && !isReadyToSchedule(state, pod))) {
    queue.delete(key);
    if (cache.removePod(key) || cache.clearNomination(key)) queue.notify("podRemoved");
  } else if (nodeName === "") {
    onPendingPod(state, key, pod, event.type === "updated" ? event.previous : undefined);
  } else {
    queue.delete(key);
    placePod(state, key, pod, nodeName);
  }
}

/** Puts a bound or assumed pod on its node, and requeues the pods that this could help. */
export function placePod(
  { cache, queue }: Pick<State, "cache" | "queue">,
  key: string,
  pod: Pod,
  nodeName: string,
): void {
  const heldResources = (cache.pod(key) ?? cache.nominatedNode(key)) !== undefined;
  if (!cache.setPod(key, pod, nodeName)) return;
  queue.notify("podAdded");
  if (heldResources) queue.notify("podRemoved");
}

function onPendingPod({ cache, queue, inventory }: State, key: string, pod: Pod, previous: Pod | undefined): void {
  // A bound pod becomes pending again if the cluster is restored from a snapshot.
  if (previous?.spec?.nodeName && cache.removePod(key)) queue.notify("podRemoved");
  // After the pod is first seen, the cache is ahead of the status that this scheduler writes.
  const nominated = previous === undefined ? pod.status?.nominatedNodeName : cache.nominatedNode(key)?.name;
  if (nominated) cache.nominate(key, pod, nominated);
  const lacksClaims = pod.spec?.resourceClaims !== undefined && typeof resourceClaimsOf(pod, inventory) === "string";
  queue.add(key, pod.spec?.priority ?? 0, lacksClaims ? claimWaitMs : 0);
  if (previous === undefined) return;
  const gotClaims =
    !lacksClaims && !isDeepStrictEqual(previous.status?.resourceClaimStatuses, pod.status?.resourceClaimStatuses);
  if (gotClaims || shapeKey(previous) !== shapeKey(pod)) queue.podChanged(key);
}

function isReadyToSchedule({ profileOf }: State, pod: Pod): boolean {
  const isGated = (pod.spec?.schedulingGates ?? []).length > 0;
  return !isGated && pod.metadata?.deletionTimestamp === undefined && profileOf(pod) !== undefined;
}

function onNode({ cache, queue }: State, event: InformerEvent<Node>): void {
  if (event.type === "deleted") cache.removeNode(objectKey(event.object));
  else cache.setNode(event.object);
  // Heartbeats and image pulls cannot make a pod fit.
  const filtered = ({ metadata, spec, status }: Node) => [
    metadata?.labels,
    spec,
    status?.allocatable,
    status?.nodeInfo?.kubeletVersion,
  ];
  if (event.type !== "updated" || !isDeepStrictEqual(filtered(event.previous), filtered(event.object)))
    queue.notify("node");
}

function onNamespace({ cache, queue }: State, { type, object }: InformerEvent<Namespace>): void {
  const name = objectKey(object);
  const labels = type === "deleted" ? undefined : object.metadata?.labels;
  if (isDeepStrictEqual(labels, cache.namespaceLabels.get(name))) return;
  cache.setNamespace(name, labels);
  // Affinity terms may now select other pods.
  queue.notify("podRemoved");
}
