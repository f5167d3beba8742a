// Routes a verb, resource and subresource to its handler. Only what the tables in `@triarch/api` list is served.
import {
  certificateApproval,
  findResource,
  isAddedResource,
  type ResourceInfo,
  podEphemeralContainers,
  podResize,
  resources,
  type SubresourceRules,
} from "@triarch/api";
import {
  badRequest,
  methodNotAllowed,
  methodNotSupported,
  notFound,
  pathNotFound,
  StatusError,
} from "@triarch/apimachinery";
import { lookupTable } from "@triarch/base";
import { requireFence } from "../registry/fence.ts";
import { forward } from "../aggregation/forward.ts";
import type { ApiResponse, ApiRequest } from "../request/response.ts";
import { textResponse } from "../request/response.ts";
import type { ResourceRequest } from "../request/request-info.ts";
import { type Api, type Handler, type ResourceCall, runHandler } from "./api.ts";
import { handleComponentStatus, handleComponentStatuses } from "./component-statuses.ts";
import { withFaults } from "./injected-faults.ts";
import { handleFinalize } from "./namespace-finalize.ts";
import { handlePatch } from "./patch.ts";
import { handleBinding, handleNamelessBinding } from "./pod-binding.ts";
import { handleEviction } from "./pod-eviction.ts";
import { handleLog } from "./pod-log.ts";
import { handleAttach, handleExec, handlePortForward } from "./pod-streams.ts";
import { handleGet, handleList } from "./read.ts";
import {
  handleLocalSubjectAccessReview,
  handleSelfSubjectAccessReview,
  handleSelfSubjectRulesReview,
  handleSubjectAccessReview,
} from "./reviews/access-reviews.ts";
import { handleSelfSubjectReview, handleTokenReview } from "./reviews/identity-reviews.ts";
import { handleProxy } from "./proxy.ts";
import { handleScale } from "./scale.ts";
import { handleServiceAccountToken } from "./service-account-token.ts";
import { handleWatch } from "./watch.ts";
import { handleCreate, handleDelete, handleDeleteCollection, handleUpdate } from "./write.ts";

const objectHandlers: Readonly<Record<string, Handler>> = lookupTable({
  get: handleGet,
  list: handleList,
  watch: handleWatch,
  create: handleCreate,
  update: (call) => handleUpdate(call, "main"),
  patch: (call) => handlePatch(call, "main"),
  delete: handleDelete,
  deletecollection: handleDeleteCollection,
});

/** Virtual resources, which are handled but never stored. */
const unstoredHandlers = byResource<Readonly<Record<string, Handler>>>({
  "/bindings": { create: handleNamelessBinding },
  "/componentstatuses": { get: handleComponentStatus, list: handleComponentStatuses },
  "authentication.k8s.io/selfsubjectreviews": { create: handleSelfSubjectReview },
  "authentication.k8s.io/tokenreviews": { create: handleTokenReview },
  "authorization.k8s.io/localsubjectaccessreviews": { create: handleLocalSubjectAccessReview },
  "authorization.k8s.io/selfsubjectaccessreviews": { create: handleSelfSubjectAccessReview },
  "authorization.k8s.io/selfsubjectrulesreviews": { create: handleSelfSubjectRulesReview },
  "authorization.k8s.io/subjectaccessreviews": { create: handleSubjectAccessReview },
});

const subresourceHandlers: Readonly<Record<string, Readonly<Record<string, Handler>>>> = lookupTable({
  status: {
    get: handleGet,
    update: (call) => handleUpdate(call, "status"),
    patch: (call) => handlePatch(call, "status"),
  },
  scale: { get: handleScale, update: handleScale, patch: handleScale },
  binding: { create: handleBinding },
  eviction: { create: handleEviction },
  finalize: { update: handleFinalize },
  ephemeralcontainers: confined(podEphemeralContainers),
  resize: confined(podResize),
  approval: confined(certificateApproval),
  log: { get: handleLog },
  exec: { get: handleExec, create: handleExec },
  attach: { get: handleAttach, create: handleAttach },
  portforward: { get: handlePortForward, create: handlePortForward },
  proxy: Object.fromEntries(
    ["get", "create", "update", "patch", "delete", "options"].map((verb) => [verb, handleProxy]),
  ),
  token: { create: handleServiceAccountToken },
});

/** Handlers for a subresource that returns the whole object and updates part of it. */
function confined(rules: SubresourceRules): Readonly<Record<string, Handler>> {
  return {
    get: handleGet,
    update: (call) => handleUpdate(call, rules),
    patch: (call) => handlePatch(call, rules),
  };
}

/** Deprecated kinds: requests for them get a warning. */
const deprecations = byResource({
  "/componentstatuses": "v1 ComponentStatus is deprecated in v1.19+",
  "/endpoints": "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice",
});

/** Resolves a table's `GROUP/RESOURCE` keys once, so that a request builds no key. */
function byResource<T>(table: Readonly<Record<string, T>>): ReadonlyMap<ResourceInfo, T | undefined> {
  return new Map(resources.map((info) => [info, table[`${info.group}/${info.resource}`]]));
}

const spanningVerbs: ReadonlySet<string> = new Set(["list", "watch"]);
const groupVersions: ReadonlySet<string> = new Set(resources.map(({ group, version }) => `${group}/${version}`));

/** @throws StatusError 404 | 405 and what the handlers throw */
export async function handleResource(api: Api, request: ApiRequest, info: ResourceRequest): Promise<ApiResponse> {
  const isHidden = request.release === "previous" && (isAddedResource(info) || isAddedResource(info, info.subresource));
  if (isHidden) throw new StatusError(pathNotFound());
  const builtIn = findResource(info.group, info.version, info.resource);
  const remote = builtIn === undefined ? await api.remoteApis.find(info.group, info.version) : undefined;
  if (remote !== undefined) {
    // Another server stores the object, so the fence cannot be part of its transaction.
    if (api.registry.fence !== undefined) await requireFence(api.registry.store, api.registry.fence);
    return forward(api.platform, api.remoteApis, remote, request);
  }
  const { metricsApi } = api;
  if (
    builtIn === undefined &&
    metricsApi !== undefined &&
    (await metricsApi.find(info, api.remoteApis, request.release))
  )
    return metricsApi.handle(request, info);
  const resource = builtIn ?? (await api.registry.customResources.find(info.group, info.version, info.resource));
  const isElsewhere = resource?.custom !== undefined && isOtherScope(resource, info);
  if (isElsewhere || (resource === undefined && !groupVersions.has(`${info.group}/${info.version}`))) {
    return textResponse("404 page not found\n", 404);
  }
  if (resource === undefined || (info.rest !== "" && info.subresource !== "proxy"))
    throw new StatusError(pathNotFound());
  if (!resource.namespaced && info.namespace !== "" && resource.resource !== "namespaces") {
    throw new StatusError(pathNotFound());
  }
  const own = resource.namespaced ? info : { ...info, namespace: "" };
  const call = { api, request, info: own, resource };
  const handler = handlerFor(call);
  const deprecation = resource.custom?.deprecation ?? deprecations.get(resource);
  if (deprecation !== undefined) request.warnings.push(deprecation);
  if (api.faults === undefined || unstoredHandlers.get(resource) !== undefined) return await runHandler(call, handler);
  return withFaults(api.faults, call, () => runHandler(call, handler));
}

/** Whether the path's scope contradicts the resource's. Some verbs may span all namespaces. */
function isOtherScope({ namespaced }: ResourceInfo, { namespace, verb }: ResourceRequest): boolean {
  return namespaced ? namespace === "" && !spanningVerbs.has(verb) : namespace !== "";
}

/** For custom resources the verb alone selects the handler, and an update or patch without a name is rejected. */
function customHandler({ verb, name }: ResourceRequest): Handler {
  if (name === "" && (verb === "update" || verb === "patch")) {
    throw new StatusError(badRequest("name must be provided"));
  }
  const handler = objectHandlers[verb];
  if (handler === undefined) throw new StatusError(methodNotAllowed());
  return handler;
}

/** @throws StatusError 400 | 404 | 405 */
export function handlerFor({ request, info, resource }: ResourceCall): Handler {
  const { verb, subresource, namespace, name } = info;
  if (resource.custom !== undefined && subresource === "") return customHandler(info);
  const isMisused = verb === "watch" ? request.method !== "GET" : request.method === "HEAD" && subresource !== "proxy";
  if (isMisused) throw new StatusError(methodNotAllowed());
  // An object of a namespaced kind is only reached through its namespace; lists may span all.
  if (resource.namespaced && namespace === "" && (name !== "" || verb === "create" || verb === "deletecollection")) {
    throw new StatusError(name === "" ? methodNotAllowed() : pathNotFound());
  }
  if (subresource === "") {
    const handler = objectHandlers[verb];
    const isCollectionVerb = ["list", "create", "deletecollection"].includes(verb);
    const isMisplaced = verb !== "watch" && isCollectionVerb !== (name === "");
    if (handler === undefined || !resource.verbs.includes(verb) || isMisplaced) {
      throw new StatusError(methodNotAllowed());
    }
    return unstoredHandlers.get(resource)?.[verb] ?? handler;
  }
  const served = resource.subresources.find((candidate) => candidate.name === subresource);
  const handlers = subresourceHandlers[subresource];
  const isCustom = resource.custom !== undefined;
  if (served === undefined || handlers === undefined) {
    throw new StatusError(isCustom ? notFound(resource, name) : pathNotFound());
  }
  const handler = handlers[verb];
  if (handler === undefined || (verb !== "options" && !served.verbs.includes(verb)))
    throw new StatusError(isCustom ? methodNotSupported(resource, verb) : methodNotAllowed());
  return handler;
}
