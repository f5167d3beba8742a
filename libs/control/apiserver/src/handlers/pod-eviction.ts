// pods/eviction: a delete that disruption budgets may reject.
import {
  badRequest,
  childOf,
  deepCopy,
  forbiddenRequest,
  isObject,
  type JsonObject,
  listAt,
  objectAt,
  StatusError,
  textAt,
  timeText,
} from "@triarch/apimachinery";
import type { Decide, Preconditions } from "@triarch/api-storage";
import { nodeNameOf } from "@triarch/auth";
import { assertDefined } from "@triarch/base";
import { withStatusErrors } from "../request/failures.ts";
import { type ApiResponse, jsonResponse } from "../request/response.ts";
import { decodeBody, type ExpectedKind } from "../codec/body.ts";
import { readWriteOptions } from "../codec/write-options.ts";
import { deleteObject } from "../registry/delete.ts";
import { readDeleteOptions } from "../registry/delete-options.ts";
import { countsAsDisruption, takeDisruption } from "../registry/disruption-budgets.ts";
import type { ResourceCall } from "./api.ts";

const evictionKind: ExpectedKind = {
  apiVersion: "policy/v1",
  kind: "Eviction",
  typeName: "io.k8s.api.policy.v1.Eviction",
  anyVersion: true,
};

const evicted = {
  type: "DisruptionTarget",
  status: "True",
  reason: "EvictionByEvictionAPI",
  message: "Eviction API: evicting",
} as const;

export async function handleEviction(call: ResourceCall): Promise<ApiResponse> {
  const { api, request, info, resource } = call;
  const { dryRun, fieldValidation } = readWriteOptions(request.query, "CreateOptions");
  const eviction = await decodeBody(call.api.platform, request, evictionKind, fieldValidation);
  const { namespace, name } = info;
  checkName(eviction, name);
  const given = readDeleteOptions(objectAt(eviction, "deleteOptions") ?? {}, request.query);
  const options = { ...given, dryRun: dryRun || given.dryRun };
  const pod = await withStatusErrors({ resource, name }, () => api.registry.store.get(resource, { namespace, name }));
  const object = pod.object();
  checkNode(call, object);
  const deletion = { resource, namespace, name, user: request.user };
  // A dry run first: a delete that admission or a precondition rejects must neither use the budget nor mark the pod.
  await deleteObject(api.registry, { ...deletion, options: { ...options, dryRun: true } });
  if (countsAsDisruption(object)) await takeDisruption(api.registry, object, options.dryRun);
  if (!options.dryRun) {
    // The budget was charged for this pod, so a new pod with the same name must not be deleted.
    const checked = { ...options.preconditions, uid: textAt(objectAt(object, "metadata"), "uid") };
    const resourceVersion = await markAsEvicted(call, checked);
    const preconditions = { ...checked, ...(checked.resourceVersion !== undefined && { resourceVersion }) };
    await deleteObject(api.registry, { ...deletion, options: { ...options, preconditions } });
  }
  return jsonResponse({ kind: "Status", apiVersion: "v1", metadata: {}, status: "Success", code: 201 }, 201);
}

/** Sets the DisruptionTarget condition, which a Job's failure policy can match. @returns the pod's resource version */
async function markAsEvicted({ api, resource, info }: ResourceCall, preconditions: Preconditions): Promise<string> {
  const { store, clock, fence } = api.registry;
  const { namespace, name } = info;
  const mark: Decide = (current) => {
    const pod = deepCopy(assertDefined(current, "an update is given the current object").object());
    const status = childOf(pod, "status");
    const conditions = listAt(status, "conditions").filter(isObject);
    const previous = conditions.find(({ type }) => type === evicted.type);
    const since = previous?.["status"] === "True" ? textAt(previous, "lastTransitionTime") : "";
    const condition = { ...evicted, lastProbeTime: null, lastTransitionTime: since || timeText(clock.nowMs()) };
    status["conditions"] = [...conditions.filter((other) => other !== previous).map(deepCopy), condition];
    return { kind: "put", object: pod };
  };
  const { object } = await withStatusErrors({ resource, name }, () =>
    store.update(resource, { namespace, name }, mark, { preconditions, fence }),
  );
  return String(object.modRevision);
}

/** Runs before the budget is charged, so that a rejected eviction costs no disruption. */
function checkNode({ request, resource, info }: ResourceCall, pod: JsonObject): void {
  const nodeName = nodeNameOf(request.user);
  if (nodeName === undefined || textAt(objectAt(pod, "spec"), "nodeName") === nodeName) return;
  const why = `node ${nodeName} can only evict pods with spec.nodeName set to itself`;
  throw new StatusError(forbiddenRequest(resource, info.name, why));
}

function checkName(eviction: JsonObject, name: string): void {
  const meta = eviction["metadata"];
  const given = isObject(meta) ? textAt(meta, "name") : "";
  if (given !== name) throw new StatusError(badRequest("name in URL does not match name in Eviction object"));
}
