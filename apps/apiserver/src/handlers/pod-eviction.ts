// pods/eviction: a delete that disruption budgets may refuse.
import { badRequest, forbiddenRequest, isObject, type JsonObject, objectAt, StatusError, textAt } from "@triarch/api";
import { nodeNameOf } from "@triarch/auth";
import { withStatusErrors } from "../request/failures.ts";
import { type Answer, jsonAnswer } from "../request/answer.ts";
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

export async function handleEviction(call: ResourceCall): Promise<Answer> {
  const { api, request, info, resource } = call;
  const { dryRun, fieldValidation } = readWriteOptions(request.query, "CreateOptions");
  const eviction = decodeBody(request, evictionKind, fieldValidation);
  const { namespace, name } = info;
  checkName(eviction, name);
  const given = readDeleteOptions(objectAt(eviction, "deleteOptions") ?? {}, request.query);
  const options = { ...given, dryRun: dryRun || given.dryRun };
  const pod = await withStatusErrors({ resource, name }, () => api.registry.store.get(resource, { namespace, name }));
  const object = pod.object();
  checkNode(call, object);
  if (countsAsDisruption(object)) {
    // A dry run first: a delete that admission or a precondition rejects must not use up the budget.
    await deleteObject(api.registry, {
      resource,
      namespace,
      name,
      user: request.user,
      options: { ...options, dryRun: true },
    });
    await takeDisruption(api.registry, object, options.dryRun);
    // What the budget allowed is this pod, not another one of its name.
    const preconditions = { uid: textAt(objectAt(object, "metadata"), "uid"), ...options.preconditions };
    await deleteObject(api.registry, {
      resource,
      namespace,
      name,
      user: request.user,
      options: { ...options, preconditions },
    });
  } else {
    await deleteObject(api.registry, { resource, namespace, name, user: request.user, options });
  }
  return jsonAnswer({ kind: "Status", apiVersion: "v1", metadata: {}, status: "Success", code: 201 }, 201);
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
