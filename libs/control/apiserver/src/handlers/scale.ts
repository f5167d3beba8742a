// The scale subresource: a workload's replica count as an autoscaling/v1 Scale.
import {
  apiVersionOf,
  type ManagedResource,
  managedFieldsAfterScale,
  managedFieldsOfScale,
  type ScaleAccess,
  type ScaleMapping,
  strategyFor,
  trackUpdate,
} from "@triarch/api";
import {
  badRequest,
  childOf,
  conflict,
  deepCopy,
  internalError,
  invalid,
  invalidObject,
  type JsonObject,
  type MutableObject,
  type MutableValue,
  notFound,
  numberAt,
  objectAt,
  pathNotFound,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import { withStatusErrors } from "../request/failures.ts";
import { negotiate } from "../codec/accept.ts";
import type { ApiResponse } from "../request/response.ts";
import { decodeBody, type ExpectedKind } from "../codec/body.ts";
import { objectResponse } from "../codec/encode.ts";
import { readWriteOptions, type WriteOptions } from "../codec/write-options.ts";
import { checkNames } from "../registry/create.ts";
import { servedObject, storedResource } from "../resources/stored-version.ts";
import { updateObject } from "../registry/update.ts";
import { type ResourceCall, viewOptions, writeRequest } from "./api.ts";
import { isApply, readApply } from "./patch.ts";
import { readPatch } from "./patched-document.ts";

const scaleKind: ExpectedKind = {
  apiVersion: "autoscaling/v1",
  kind: "Scale",
  typeName: "io.k8s.api.autoscaling.v1.Scale",
};

/** A Scale as field management sees it. */
const scaleResource: ManagedResource = {
  group: "autoscaling",
  version: "v1",
  resource: "scales",
  kind: scaleKind.kind,
  typeName: scaleKind.typeName,
  subresources: [],
};
const replicasPath = ["spec", "replicas"];
/** A placeholder for a missing replica count. A patch must replace it. */
const missingReplicas = -(2 ** 31);

export async function handleScale(call: ResourceCall): Promise<ApiResponse> {
  const form = negotiate(call.request.headers.accept, call.resource);
  const response = (scale: JsonObject): ApiResponse => objectResponse(scaleResource, scale, form, viewOptions(call));
  switch (call.info.verb) {
    case "get":
      return response(await readScale(call));
    case "update": {
      const options = readWriteOptions(call.request.query, "UpdateOptions");
      const scale = await decodeBody(call.api.platform, call.request, scaleKind, options.fieldValidation);
      return response(await writeScale(call, options, () => deepCopy(scale)));
    }
    default: {
      const options = readWriteOptions(call.request.query, "PatchOptions", isApply(call.request));
      const patch = isApply(call.request)
        ? await readApply(call, scaleResource, options)
        : readPatch(call.api.platform, call.request, scaleKind, options.fieldValidation);
      return response(await writeScale(call, options, patch));
    }
  }
}

async function readScale(call: ResourceCall): Promise<JsonObject> {
  const { api, info, resource } = call;
  const object = await withStatusErrors({ resource, name: info.name }, () =>
    api.registry.store.get(storedResource(resource), { namespace: info.namespace, name: info.name }),
  );
  const access = accessOf(call);
  const shown = servedObject(await api.registry.conversions.prepare(resource, [object]), object.object());
  const missing = access.missingField?.(shown);
  if (missing !== undefined) {
    throw new StatusError(internalError(`the spec replicas field ${JSON.stringify(missing)} does not exist`));
  }
  return access.get(shown);
}

async function writeScale(
  call: ResourceCall,
  { dryRun }: WriteOptions,
  wanted: (current: JsonObject) => MutableObject | Promise<MutableObject>,
): Promise<JsonObject> {
  const { api, info, resource } = call;
  const access = accessOf(call);
  const write = writeRequest(call, dryRun);
  const { object } = await updateObject(api.registry, {
    ...write,
    fieldManager: undefined,
    name: info.name,
    target: "main",
    createIfAbsent: false,
    produce: async (current) => {
      if (current === undefined) throw new StatusError(notFound(resource, info.name));
      const owners = ownersOf(call, current);
      const before = deepCopy(access.get(current));
      childOf(before, "metadata")["managedFields"] = managedFieldsOfScale(owners);
      const missing = access.missingField?.(current);
      if (missing !== undefined) childOf(before, "spec")["replicas"] = missingReplicas;
      const scale = await wanted(before);
      checkNames(scale, info);
      if (numberAt(objectAt(scale, "spec"), "replicas") === missingReplicas) {
        throw new StatusError(badRequest(`the spec replicas field ${JSON.stringify(missing ?? "")} cannot be empty`));
      }
      checkScale(call, scale, current);
      if (!isApply(call.request)) {
        const nowMs = api.registry.clock.nowMs();
        const manager = write.fieldManager ?? "";
        trackUpdate({ resource: scaleResource, subresource: "scale", manager, nowMs }, scale, before);
      }
      const next = deepCopy(current);
      // The uid in a PUT is a precondition, which `updateObject` checks.
      const uid = textAt(objectAt(scale, "metadata"), "uid");
      if (info.verb === "update" && uid !== "") childOf(next, "metadata")["uid"] = uid;
      access.set(next, numberAt(objectAt(scale, "spec"), "replicas") ?? 0);
      setManagedFields(next, managedFieldsAfterScale(owners, objectAt(scale, "metadata")?.["managedFields"]));
      return next;
    },
  });
  return access.get(object);
}

function ownersOf({ resource }: ResourceCall, current: JsonObject): ScaleMapping {
  const parent = objectAt(current, "metadata")?.["managedFields"];
  const path = resource.custom?.replicasPath ?? replicasPath;
  return { parent, apiVersion: apiVersionOf(resource), replicasPath: path };
}

function setManagedFields(object: MutableObject, entries: MutableValue): void {
  const meta = childOf(object, "metadata");
  if (Array.isArray(entries) && entries.length > 0) meta["managedFields"] = entries;
  else delete meta["managedFields"];
}

function checkScale({ info, resource }: ResourceCall, scale: JsonObject, current: JsonObject): void {
  const replicas = numberAt(objectAt(scale, "spec"), "replicas") ?? 0;
  // Custom resources are validated by their schema.
  if (replicas < 0 && resource.custom === undefined) {
    const error = invalid("spec.replicas", replicas, "must be greater than or equal to 0");
    throw new StatusError(invalidObject({ group: "autoscaling", kind: "Scale" }, info.name, [error]));
  }
  const version = textAt(objectAt(scale, "metadata"), "resourceVersion");
  const found = textAt(objectAt(current, "metadata"), "resourceVersion");
  if (version !== "" && version !== found) throw new StatusError(conflict(resource, info.name));
  const [uid, own] = [scale, current].map((object) => textAt(objectAt(object, "metadata"), "uid"));
  if (info.verb === "patch" && uid !== "" && uid !== own) {
    const why = `Precondition failed: UID in precondition: ${uid}, UID in object meta: ${own}`;
    throw new StatusError(conflict({ ...resource, resource: `${resource.resource}/scale` }, info.name, why));
  }
}

function accessOf({ resource }: ResourceCall): ScaleAccess {
  const access = strategyFor(resource).scale;
  if (access === undefined) throw new StatusError(pathNotFound());
  return access;
}
