// pods/binding: assigns a pod to a node, normally for the scheduler. A pod can be bound only once.
import { findResource } from "@triarch/api";
import {
  badRequest,
  childOf,
  conflict,
  deepCopy,
  dns1123Subdomain,
  type FieldError,
  fieldErrorText,
  invalid,
  isObject,
  type JsonObject,
  listAt,
  type MutableObject,
  notFound,
  notSupported,
  objectAt,
  pathSegment,
  required,
  StatusError,
  textAt,
  timeText,
  unexplained,
} from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { type ApiResponse, jsonResponse } from "../request/response.ts";
import { decodeBody, type ExpectedKind } from "../codec/body.ts";
import { readWriteOptions } from "../codec/write-options.ts";
import { checkNamespace } from "../registry/create.ts";
import { updateObject } from "../registry/update.ts";
import { type ResourceCall, writeRequest } from "./api.ts";

const bindingKind: ExpectedKind = { apiVersion: "v1", kind: "Binding", typeName: "io.k8s.api.core.v1.Binding" };
const subject = { group: "", resource: "pods/binding" };

/** Handles the legacy `bindings` resource, where only the body names the pod. */
export async function handleNamelessBinding(call: ResourceCall): Promise<ApiResponse> {
  const pods = assertDefined(findResource("", "v1", "pods"), "pods are not served");
  const { fieldValidation } = readWriteOptions(call.request.query, "CreateOptions");
  const binding = await decodeBody(call.api.platform, call.request, bindingKind, fieldValidation);
  const name = textAt(objectAt(binding, "metadata"), "name");
  checkNamespace(childOf(binding, "metadata"), call.info.namespace);
  targetOf(binding);
  if (name === "") throw new StatusError(badRequest("Name parameter required."));
  const problems = pathSegment(name);
  if (problems.length > 0) {
    throw new StatusError(badRequest(`Name parameter invalid: ${JSON.stringify(name)}: ${problems.join(";")}`));
  }
  return handleBinding({ ...call, resource: pods, info: { ...call.info, name, subresource: "binding" } });
}

export async function handleBinding(call: ResourceCall): Promise<ApiResponse> {
  const { api, request, info } = call;
  const { dryRun, fieldValidation } = readWriteOptions(request.query, "CreateOptions");
  const binding = await decodeBody(call.api.platform, request, bindingKind, fieldValidation);
  checkNamespace(childOf(binding, "metadata"), info.namespace);
  if (textAt(objectAt(binding, "metadata"), "name") !== info.name) {
    throw new StatusError(badRequest("name in URL does not match name in Binding object"));
  }
  const nodeName = targetOf(binding);
  const write = writeRequest(call, dryRun);
  await api.registry.admission.admitCreate({ ...write, name: info.name, object: binding });
  await updateObject(api.registry, {
    ...write,
    // A binding adds no managed fields for the scheduler.
    fieldManager: undefined,
    name: info.name,
    target: "raw",
    createIfAbsent: false,
    produce: (current) => {
      if (current === undefined) throw new StatusError(notFound({ group: "", resource: "pods" }, info.name));
      checkBindable(info.name, binding, current);
      return boundPod(current, binding, nodeName, timeText(api.registry.clock.nowMs()));
    },
  });
  return jsonResponse({ kind: "Status", apiVersion: "v1", metadata: {}, status: "Success", code: 201 }, 201);
}

function targetOf(binding: JsonObject): string {
  const target = objectAt(binding, "target");
  const [kind, nodeName] = [textAt(target, "kind"), textAt(target, "name")];
  const errors: FieldError[] = [];
  if (kind !== "" && kind !== "Node") errors.push(notSupported("target.kind", kind, ["Node", "<empty>"]));
  if (nodeName === "") errors.push(required("target.name"));
  if (errors.length === 0)
    errors.push(...dns1123Subdomain(nodeName).map((text) => invalid("target.name", nodeName, text)));
  if (errors.length === 0) return nodeName;
  const texts = errors.map(fieldErrorText).join(", ");
  throw new StatusError(unexplained(errors.length === 1 ? texts : `[${texts}]`));
}

function checkBindable(name: string, binding: JsonObject, pod: JsonObject): void {
  const meta = objectAt(pod, "metadata");
  const uid = textAt(objectAt(binding, "metadata"), "uid");
  const found = textAt(meta, "uid");
  if (uid !== "" && uid !== found) {
    const why = `Precondition failed: UID in precondition: ${uid}, UID in object meta: ${found}`;
    throw new StatusError(conflict(subject, name, why));
  }
  if (textAt(meta, "deletionTimestamp") !== "") {
    throw new StatusError(conflict(subject, name, `pod ${name} is being deleted, cannot be assigned to a host`));
  }
  const nodeName = textAt(objectAt(pod, "spec"), "nodeName");
  if (nodeName !== "") {
    throw new StatusError(
      conflict(subject, name, `pod ${name} is already assigned to node ${JSON.stringify(nodeName)}`),
    );
  }
  if (listAt(objectAt(pod, "spec") ?? {}, "schedulingGates").length > 0) {
    throw new StatusError(conflict(subject, name, `pod ${name} has non-empty .spec.schedulingGates`));
  }
}

function boundPod(pod: JsonObject, binding: JsonObject, nodeName: string, now: string): MutableObject {
  const next = deepCopy(pod);
  childOf(next, "spec")["nodeName"] = nodeName;
  for (const key of ["annotations", "labels"]) {
    const added = objectAt(objectAt(binding, "metadata") ?? {}, key);
    if (added !== undefined) Object.assign(childOf(childOf(next, "metadata"), key), deepCopy(added));
  }
  const status = childOf(next, "status");
  const conditions = listAt(status, "conditions").filter(isObject) as MutableObject[];
  const scheduled = conditions.find((condition) => condition["type"] === "PodScheduled");
  if (scheduled === undefined) {
    status["conditions"] = [
      ...conditions,
      { type: "PodScheduled", status: "True", lastProbeTime: null, lastTransitionTime: now },
    ];
  } else {
    if (scheduled["status"] !== "True") scheduled["lastTransitionTime"] = now;
    scheduled["status"] = "True";
    delete scheduled["reason"];
    delete scheduled["message"];
  }
  return next;
}
