import type { EndpointSlice, Node, Pod, Service } from "@triarch/apimachinery";
import { objectKey, resourceRefs, splitKey } from "@triarch/client";
import {
  type EndpointSlicePlan,
  managedByLabel,
  managedByValue,
  managedSlices,
  planEndpointSlices,
  serviceNameLabel,
  TooManyPortsError,
  withTriggerTime,
} from "@triarch/reconcile";
import { nodeIndex, queueController, referenceTo, type Controller, type ControllerContext } from "../controller.ts";
import { ForeignChanges } from "../foreign-changes.ts";
import { indexSlices, watchServicePods } from "../service-pods.ts";
import { WrittenVersions } from "../written-versions.ts";

export function endpointSliceController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const services = informers.get<Service>(resourceRefs.services);
  const pods = informers.get<Pod>(resourceRefs.pods);
  const nodes = informers.get<Node>(resourceRefs.nodes);
  const slices = informers.get<EndpointSlice>(resourceRefs.endpointSlices);
  const recorder = context.recorder("endpoint-slice-controller");
  const slicesOf = indexSlices(context);
  const written = new WrittenVersions(slices);

  async function reconcile(key: string): Promise<number | void> {
    const service = services.lister.get(key);
    if (service === undefined) {
      written.forget(key);
      return;
    }
    const waitMs = written.waitMs(key);
    if (waitMs !== undefined) return waitMs;
    const present = managedSlices(service, slicesOf(key));
    const plan = planned(service, present);
    const wrote = (slice: EndpointSlice): void => {
      written.remember(key, slice);
      foreign.wrote(slice);
    };
    const podNamed = (name: string): Pod | undefined => pods.lister.get(`${service.metadata?.namespace}/${name}`);
    const timed = (slice: EndpointSlice): EndpointSlice => withTriggerTime(slice, service, present, podNamed);
    for (const slice of plan.create) wrote(await client.create(resourceRefs.endpointSlices, timed(slice)));
    for (const slice of plan.update) wrote(await client.update(resourceRefs.endpointSlices, timed(slice)));
    for (const slice of plan.remove) {
      foreign.removes(slice);
      await client.delete(resourceRefs.endpointSlices, splitKey(objectKey(slice)));
    }
  }

  function planned(service: Service, present: readonly EndpointSlice[]): EndpointSlicePlan {
    try {
      return planEndpointSlices(service, selection.podsOf(service), nodes.lister, present);
    } catch (error) {
      if (error instanceof TooManyPortsError)
        recorder.event(referenceTo(service, "v1", "Service"), "Warning", error.code, error.message);
      throw error;
    }
  }

  const controller = queueController(context, "endpointslice", {
    concurrency: 5,
    reconcile: async (item) => {
      const key = foreign.due(item);
      if (key === item) return reconcile(key);
      if (key !== undefined) controller.queue.add(key);
    },
  });
  const foreign = new ForeignChanges(
    slices,
    () => controller.queue,
    (slice) => {
      const { labels = {}, namespace = "" } = slice.metadata ?? {};
      return labels[managedByLabel] === managedByValue ? `${namespace}/${labels[serviceNameLabel] ?? ""}` : undefined;
    },
  );
  services.onChange((event) => controller.queue.add(objectKey(event.object)));
  const selection = watchServicePods(context, (key) => controller.queue.add(key));
  nodes.onChange((event) => {
    if (zoneOf(event.object) === (event.type === "updated" ? zoneOf(event.previous) : undefined)) return;
    for (const pod of pods.lister.byIndex(nodeIndex, objectKey(event.object))) {
      for (const key of selection.servicesOf(pod)) controller.queue.add(key);
    }
  });
  return controller;
}

function zoneOf(node: Node): string | undefined {
  return node.metadata?.labels?.["topology.kubernetes.io/zone"];
}
