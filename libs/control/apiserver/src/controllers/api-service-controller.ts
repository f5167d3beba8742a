// Maintains the `Available` condition of APIServices, and deletes those whose CustomResourceDefinitions are gone.
import {
  hasCondition,
  localAvailable,
  remoteAvailable,
  type ResourceInfo,
  setCondition,
  failedDiscoveryCondition,
  type StatusCondition,
  unreachableCondition,
} from "@triarch/api";
import { deepCopy, exactJson, type JsonObject, objectAt, textAt } from "@triarch/apimachinery";
import type { Logger } from "@triarch/telemetry";
import { readRemoteApi } from "../aggregation/remote-apis.ts";
import type { Discovered, RemoteDiscovery } from "../aggregation/remote-discovery.ts";
import { readOrUndefined, resourceOf, serverUser } from "../bootstrap/bootstrap.ts";
import { deleteObject } from "../registry/delete.ts";
import { readDeleteOptions } from "../registry/delete-options.ts";
import type { Registry } from "../registry/registry.ts";
import type { EncodedObject } from "@triarch/api-storage";
import { endpointSlicesOf, sliceServiceLabel } from "../tunnel/service-resolver.ts";
import { groupOfDefinition, isOfDefinition, serves } from "./custom-api-services.ts";
import { type ObjectController, startObjectController } from "./object-controller.ts";
import { ignoreNotFound, writeOwn } from "./write-own.ts";

interface Availability {
  readonly condition: StatusCondition;
  /** The discovery result behind the condition, if the API was contacted. */
  readonly discovered?: Discovered;
}

export function apiServiceController(registry: Registry, logger: Logger, discovery: RemoteDiscovery): ObjectController {
  const { store } = registry;
  const resource = resourceOf("apiregistration.k8s.io", "v1", "apiservices");
  const definitions = resourceOf("apiextensions.k8s.io", "v1", "customresourcedefinitions");
  const slices = resourceOf("discovery.k8s.io", "v1", "endpointslices");
  const services = resourceOf("", "v1", "services");
  /** Servers may disagree. Each writes a result only once, so that they do not keep overwriting each other. */
  const reported = new WeakSet<Discovered>();
  const availabilityOf = async (apiService: JsonObject): Promise<Availability | undefined> => {
    const reference = objectAt(objectAt(apiService, "spec") ?? {}, "service");
    if (reference === undefined) return { condition: localAvailable };
    const [namespace, name] = [textAt(reference, "namespace"), textAt(reference, "name")];
    const service = await readOrUndefined(store, services, namespace, name);
    const found = service === undefined ? [] : await endpointSlicesOf(store, namespace, name);
    const unreachable = unreachableCondition(apiService, { service, slices: found });
    const api = readRemoteApi(apiService);
    if (unreachable !== undefined || api === undefined) return { condition: unreachable ?? localAvailable };
    const endpoints = found.map((slice) => [slice["endpoints"], slice["ports"]]);
    const externalName = textAt(objectAt(service ?? {}, "spec"), "externalName");
    const discovered = discovery.check(api, exactJson([apiService["spec"], endpoints, externalName]));
    if (discovered === undefined || reported.has(discovered)) return undefined;
    const { problem } = discovered;
    return { condition: problem === undefined ? remoteAvailable : failedDiscoveryCondition(problem), discovered };
  };
  const controller = startObjectController(registry.platform, {
    store,
    resource,
    logger,
    metrics: registry.metrics,
    causes: [
      { resource: services, concerns: (object, { name, namespace }) => isBehind(object, namespace, name) },
      { resource: slices, concerns: (object, slice) => isBehind(object, slice.namespace, serviceOf(slice)) },
      {
        resource: definitions,
        concerns: (object, other) => isOfDefinition(object) && groupOf(object) === groupOfDefinition(other.name),
      },
    ],
    reconcile: async (apiService) => {
      if (isOfDefinition(apiService) && (await endWithDefinition(registry, resource, definitions, apiService))) {
        return undefined;
      }
      const availability = await availabilityOf(apiService);
      if (availability === undefined) return undefined;
      const { condition, discovered } = availability;
      if (!hasCondition(apiService, condition)) {
        await writeOwn(registry, resource, apiService, {
          produce: (current) => {
            const next = deepCopy(current);
            setCondition(next, condition, registry.clock.nowMs());
            return next;
          },
        });
      }
      if (discovered !== undefined) reported.add(discovered);
      return undefined;
    },
  });
  discovery.onDue = (name) => controller.enqueue(name);
  return controller;
}

/** @returns true if it was deleted because no definition serves its version any more */
async function endWithDefinition(
  registry: Registry,
  resource: ResourceInfo,
  definitions: ResourceInfo,
  apiService: JsonObject,
): Promise<boolean> {
  const { items } = await registry.store.list(definitions, {});
  if (items.some((item) => serves(item.object(), apiService))) return false;
  const name = textAt(objectAt(apiService, "metadata"), "name");
  const options = readDeleteOptions(undefined, new URLSearchParams());
  const request = { resource, namespace: "", name, user: serverUser, options };
  await deleteObject(registry, request).catch(ignoreNotFound);
  return true;
}

function isBehind(apiService: JsonObject, namespace: string, name: string): boolean {
  const reference = objectAt(objectAt(apiService, "spec") ?? {}, "service");
  return textAt(reference, "name") === name && textAt(reference, "namespace") === namespace;
}

function serviceOf(slice: EncodedObject): string {
  return slice.labels()[sliceServiceLabel] ?? "";
}

function groupOf(object: JsonObject): string {
  return textAt(objectAt(object, "spec"), "group");
}
