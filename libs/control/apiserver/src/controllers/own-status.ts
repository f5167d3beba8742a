// The statuses that the API server maintains itself: accepted names of CustomResourceDefinitions, dangling flow
// schemas, unavailable aggregated APIs and the default ServiceCIDR. The field managers match kube-apiserver's.
import { type EncodedObject, isReadable } from "@triarch/api-storage";
import {
  acceptNames,
  apiVersionOf,
  applyConfiguration,
  cleanupFinalizer,
  danglingCondition,
  hasCondition,
  mayAffectNames,
  type ResourceInfo,
  type StatusCondition,
  storedCustomResource,
} from "@triarch/api";
import {
  childOf,
  deepCopy,
  deepEqual,
  isObject,
  type JsonObject,
  listAt,
  type MutableObject,
  objectAt,
  textAt,
  timeText,
} from "@triarch/apimachinery";
import type { Logger } from "@triarch/telemetry";
import type { RemoteDiscovery } from "../aggregation/remote-discovery.ts";
import { readOrUndefined, resourceOf, serverUser } from "../bootstrap/bootstrap.ts";
import { deleteObject } from "../registry/delete.ts";
import { readDeleteOptions } from "../registry/delete-options.ts";
import type { Registry } from "../registry/registry.ts";
import { storedResource } from "../resources/stored-version.ts";
import { apiServiceController } from "./api-service-controller.ts";
import { groupOfDefinition, registerVersions } from "./custom-api-services.ts";
import { type ObjectController, startObjectController } from "./object-controller.ts";
import { ignoreNotFound, writeOwn as write } from "./write-own.ts";

/** How long a terminating definition is kept, so that all servers have stopped serving its objects. */
const definitionLingerMs = 1_000;
/** A deletionTimestamp is rounded down to a whole second, so the deletion may have been this much later. */
const timestampResolutionMs = 1_000;
/** How often objects that finalizers still hold are checked. */
const remainingObjectsMs = 1_000;
const parsedCauseBytesMax = 256 * 1024;
const noQuery = new URLSearchParams();
const flowControlManager = "api-priority-and-fairness-config-consumer-v1";
const serviceRangeManager = "kubernetes-service-cidr-controller";

export interface OwnStatus {
  close(): Promise<void>;
}

export interface OwnStatusOptions {
  readonly registry: Registry;
  readonly logger: Logger;
  /** The range of service addresses. */
  readonly serviceCidr: string;
  readonly discovery: RemoteDiscovery;
}

export function startStatusControllers({ registry, logger, serviceCidr, discovery }: OwnStatusOptions): OwnStatus {
  const controllers = [
    definitionController(registry, logger),
    flowSchemaController(registry, logger),
    apiServiceController(registry, logger, discovery),
    serviceRangeController(registry, logger, serviceCidr),
  ];
  return { close: async () => void (await Promise.all(controllers.map((controller) => controller.close()))) };
}

function definitionController(registry: Registry, logger: Logger): ObjectController {
  const { store } = registry;
  const resource = resourceOf("apiextensions.k8s.io", "v1", "customresourcedefinitions");
  return startObjectController(registry.platform, {
    store,
    resource,
    logger,
    metrics: registry.metrics,
    // A definition that is deleted or renamed may free names for another one.
    causes: [{ resource, concerns: mayFreeNames }],
    reconcile: async (definition) => {
      const meta = objectAt(definition, "metadata") ?? {};
      if (textAt(meta, "deletionTimestamp") !== "") return finishDefinition(registry, resource, definition);
      const { items } = await store.list(resource, { resourceVersion: "0" });
      const others = items.filter(isReadable).map((item) => item.object());
      const plan = (current: JsonObject): MutableObject => acceptNames(current, others, registry.clock.nowMs());
      const outline = withoutSchemas(definition);
      if (!deepEqual(plan(outline), outline)) await write(registry, resource, definition, { produce: plan });
      else await registerVersions(registry, outline);
      return undefined;
    },
  });
}

/** A large definition is not parsed here, where that cannot pause, so it counts for all of its group. */
function mayFreeNames(definition: JsonObject, other: EncodedObject): boolean {
  if (textAt(objectAt(definition, "spec"), "group") !== groupOfDefinition(other.name)) return false;
  return other.json().length > parsedCauseBytesMax || mayAffectNames(definition, other.object());
}

/** Names and served versions do not depend on the schemas, which are costly to copy and to compile. */
function withoutSchemas(definition: JsonObject): JsonObject {
  const spec = objectAt(definition, "spec") ?? {};
  const versions = listAt(spec, "versions").filter(isObject);
  return { ...definition, spec: { ...spec, versions: versions.map(({ schema: _schema, ...version }) => version) } };
}

/** Deletes the definition's objects, waits for their finalizers and for `definitionLingerMs`, then removes it. */
async function finishDefinition(
  registry: Registry,
  resource: ResourceInfo,
  definition: JsonObject,
): Promise<number | undefined> {
  const meta = objectAt(definition, "metadata") ?? {};
  if (!listAt(meta, "finalizers").includes(cleanupFinalizer)) return undefined;
  const deletedByMs = Date.parse(textAt(meta, "deletionTimestamp")) + timestampResolutionMs;
  const leftMs = deletedByMs + definitionLingerMs - registry.clock.nowMs();
  if (leftMs > 0) return leftMs;
  if ((await deleteObjectsOf(registry, definition)) > 0) return remainingObjectsMs;
  await write(registry, resource, definition, {
    target: "raw",
    produce: (current) => {
      const next = deepCopy(current);
      const nextMeta = childOf(next, "metadata");
      nextMeta["finalizers"] = listAt(nextMeta, "finalizers").filter((entry) => entry !== cleanupFinalizer) as string[];
      return next;
    },
  });
  return undefined;
}

/** @returns the number of objects that still exist */
async function deleteObjectsOf(registry: Registry, definition: JsonObject): Promise<number> {
  const resource = storedCustomResource(definition);
  if (resource === undefined) return 0;
  const stored = storedResource(resource);
  const { items } = await registry.store.list(stored, {});
  for (const item of items) {
    const { namespace, name } = item;
    if (textAt(objectAt(item.object(), "metadata"), "deletionTimestamp") !== "") continue;
    const request = { resource, namespace, name, user: serverUser, options: readDeleteOptions(undefined, noQuery) };
    await deleteObject(registry, request).catch(ignoreNotFound);
  }
  return items.length === 0 ? 0 : (await registry.store.list(stored, {})).items.length;
}

function flowSchemaController(registry: Registry, logger: Logger): ObjectController {
  const { store } = registry;
  const group = "flowcontrol.apiserver.k8s.io";
  const resource = resourceOf(group, "v1", "flowschemas");
  const levels = resourceOf(group, "v1", "prioritylevelconfigurations");
  const levelOf = (schema: JsonObject): string =>
    textAt(objectAt(objectAt(schema, "spec") ?? {}, "priorityLevelConfiguration"), "name");
  return startObjectController(registry.platform, {
    store,
    resource,
    logger,
    metrics: registry.metrics,
    causes: [{ resource: levels, concerns: (object, other) => levelOf(object) === other.name }],
    reconcile: async (schema) => {
      const level = await readOrUndefined(store, levels, "", levelOf(schema));
      const condition = danglingCondition(schema, level !== undefined);
      if (hasCondition(schema, condition)) return undefined;
      await applyCondition(registry, resource, schema, condition, flowControlManager);
      return undefined;
    },
  });
}

/** Marks the default ServiceCIDR as ready. Other ServiceCIDRs are left to a controller. */
function serviceRangeController(registry: Registry, logger: Logger, serviceCidr: string): ObjectController {
  const resource = resourceOf("networking.k8s.io", "v1", "servicecidrs");
  const condition: StatusCondition = {
    type: "Ready",
    status: "True",
    reason: "",
    message: "Kubernetes default Service CIDR is ready",
  };
  return startObjectController(registry.platform, {
    store: registry.store,
    resource,
    logger,
    reconcile: async (range) => {
      const meta = objectAt(range, "metadata");
      const isOurs = textAt(meta, "name") === "kubernetes" && textAt(meta, "deletionTimestamp") === "";
      const isDone = listAt(objectAt(range, "status") ?? {}, "conditions").length > 0;
      if (!isOurs || isDone || !deepEqual(listAt(objectAt(range, "spec") ?? {}, "cidrs"), serviceCidr.split(",")))
        return undefined;
      await applyCondition(registry, resource, range, condition, serviceRangeManager);
      return undefined;
    },
  });
}

/** Writes one condition by server-side apply, as Kubernetes' API server does for some kinds. */
async function applyCondition(
  registry: Registry,
  resource: ResourceInfo,
  object: JsonObject,
  { reason, ...condition }: StatusCondition,
  manager: string,
): Promise<void> {
  const name = textAt(objectAt(object, "metadata"), "name");
  await write(registry, resource, object, {
    produce: (current) => {
      const nowMs = registry.clock.nowMs();
      const stamped = { ...condition, ...(reason === "" ? {} : { reason }), lastTransitionTime: timeText(nowMs) };
      const head = { apiVersion: apiVersionOf(resource), kind: resource.kind };
      const config = { ...head, metadata: { name }, status: { conditions: [stamped] } };
      return applyConfiguration({ resource, subresource: "status", manager, nowMs, force: true }, current, config);
    },
    applied: true,
  });
}
