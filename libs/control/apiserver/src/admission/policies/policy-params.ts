// Finds the parameter objects that a binding passes to its policy.
import { findKind, type ResourceInfo } from "@triarch/api";
import {
  type JsonObject,
  labelSelectorMatcher,
  StatusError,
  type ValidatingAdmissionPolicyBindingSpec,
} from "@triarch/apimachinery";
import { type EncodedObject, objectInStages, type ResourceStore, StorageError } from "@triarch/api-storage";
import type { Platform } from "@triarch/platform";
import { pauseWhenDue, runStages } from "../../request/pause.ts";
import type { Conversions } from "../../resources/conversions.ts";
import type { CustomResources } from "../../resources/custom-resources.ts";
import { servedObject, storedResource } from "../../resources/stored-version.ts";

export type ParamRef = NonNullable<ValidatingAdmissionPolicyBindingSpec["paramRef"]>;

export interface ParamKind {
  readonly apiVersion: string;
  readonly kind: string;
}

/**
 * Returns one entry per evaluation: each parameter object, or a single `undefined` if there are no parameters.
 * @param namespace the request's namespace, which is searched unless the binding names another
 * @throws PolicyConfigurationError
 */
export type CollectParams = (
  paramRef: ParamRef | undefined,
  namespace: string,
) => Promise<readonly (JsonObject | undefined)[]>;

/** @throws PolicyConfigurationError if the kind is not served */
export type ParamSource = (paramKind: ParamKind) => Promise<CollectParams>;

export interface ParamParts {
  readonly platform: Platform;
  readonly store: ResourceStore;
  readonly customResources: CustomResources;
  readonly conversions: Conversions;
}

/** A misconfigured binding or policy. `message` is shown to clients. */
export class PolicyConfigurationError extends Error {
  override readonly name = "PolicyConfigurationError";
}

export function storedParams(parts: ParamParts): ParamSource {
  return async (paramKind) => {
    const resource = await paramResource(parts.customResources, paramKind);
    return async (paramRef, namespace) =>
      paramRef === undefined ? [undefined] : collectParams(parts, resource, paramRef, namespace);
  };
}

async function collectParams(
  parts: ParamParts,
  resource: ResourceInfo,
  paramRef: ParamRef,
  namespace: string,
): Promise<readonly JsonObject[]> {
  const within = paramNamespace(resource, paramRef, namespace);
  const items = await find(parts.store, resource, paramRef, within);
  if (items.length === 0 && paramRef.parameterNotFoundAction === "Deny") {
    throw new PolicyConfigurationError("no params found for policy binding with `Deny` parameterNotFoundAction");
  }
  try {
    const shown = await parts.conversions.prepare(resource, items);
    const pause = pauseWhenDue(parts.platform);
    const params: JsonObject[] = [];
    for (const item of items) params.push(servedObject(shown, await runStages(objectInStages(item), pause)));
    return params;
  } catch (error) {
    throw error instanceof StatusError ? new PolicyConfigurationError(error.message, { cause: error }) : error;
  }
}

async function paramResource(customResources: CustomResources, { apiVersion, kind }: ParamKind): Promise<ResourceInfo> {
  const resource = findKind(apiVersion, kind) ?? (await customResources.findKind(apiVersion, kind));
  if (resource !== undefined) return resource;
  throw new PolicyConfigurationError(`failed to find resource referenced by paramKind: '${apiVersion}, Kind=${kind}'`);
}

function paramNamespace({ namespaced }: ResourceInfo, paramRef: ParamRef, namespace: string): string {
  const own = paramRef.namespace ?? "";
  if (!namespaced) {
    if (own === "") return "";
    throw new PolicyConfigurationError("paramRef.namespace must not be provided for a cluster-scoped `paramKind`");
  }
  if (own !== "" || namespace !== "") return own === "" ? namespace : own;
  throw new PolicyConfigurationError(
    "cannot use namespaced paramRef in policy binding that matches cluster-scoped resources",
  );
}

async function find(
  store: ResourceStore,
  resource: ResourceInfo,
  { name = "", selector }: ParamRef,
  namespace: string,
): Promise<readonly EncodedObject[]> {
  const stored = storedResource(resource);
  if (name === "") {
    const labelSelector = labelSelectorMatcher(selector);
    return (await store.list(stored, { namespace, resourceVersion: "0", labelSelector })).items;
  }
  // An object that was just created through another server may not be cached yet.
  for (const resourceVersion of ["0", ""]) {
    try {
      return [await store.get(stored, { namespace, name }, { resourceVersion })];
    } catch (error) {
      if (!(error instanceof StorageError) || error.failure.code !== "notFound") throw error;
    }
  }
  return [];
}
