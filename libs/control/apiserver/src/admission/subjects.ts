// A write as policies and webhooks see it.
import { type AdmissionOperation, type AdmissionSubject, strategyFor } from "@triarch/api";
import { type JsonObject, type Labels, objectAt, textAt } from "@triarch/apimachinery";
import type { AdmissionRequest } from "./admission.ts";
import { assertFound, type NamespaceLookup } from "./namespace-lookup.ts";
import { isMovable } from "../request/movable.ts";

const optionsKinds = {
  CREATE: "CreateOptions",
  UPDATE: "UpdateOptions",
  DELETE: "DeleteOptions",
} as const;

export function admissionSubject(
  operation: AdmissionOperation,
  request: AdmissionRequest,
  object: JsonObject | undefined,
  oldObject: JsonObject | undefined,
): AdmissionSubject {
  const { resource, subresource = "", user, dryRun = false } = request;
  const name = textAt(objectAt(object ?? oldObject ?? {}, "metadata"), "name") || (request.name ?? "");
  const isNamespace = resource.group === "" && resource.resource === "namespaces";
  const options =
    operation === "CONNECT"
      ? null
      : { kind: optionsKinds[operation], apiVersion: "meta.k8s.io/v1", ...(dryRun ? { dryRun: ["All"] } : {}) };
  const scale = subresource === "scale" ? strategyFor(resource).scale : undefined;
  const shown = (candidate: JsonObject | undefined): JsonObject | undefined =>
    candidate === undefined || scale === undefined ? candidate : scale.get(candidate);
  const namespace = isNamespace ? name : request.namespace;
  return {
    operation,
    resource,
    subresource,
    namespace,
    name,
    user,
    dryRun,
    isMovable: isMovable(resource, request.verb ?? "", subresource),
    options,
    object: shown(object),
    oldObject: shown(oldObject),
  };
}

/** The namespace of a subject. A write to a Namespace is matched by its new labels. */
export interface SubjectNamespace {
  /** Undefined for cluster-scoped objects. */
  readonly labels: Labels | undefined;
  /** Undefined also for namespaces themselves. */
  readonly object: JsonObject | undefined;
}

/** @throws StatusError 404 */
export async function namespaceOfSubject(
  { resource, namespace, object, oldObject }: AdmissionSubject,
  lookup: NamespaceLookup,
): Promise<SubjectNamespace> {
  const labelsOf = (candidate: JsonObject): Labels =>
    (objectAt(objectAt(candidate, "metadata") ?? {}, "labels") ?? {}) as Labels;
  if (namespace === "") return { labels: undefined, object: undefined };
  if (!resource.namespaced) return { labels: labelsOf(object ?? oldObject ?? {}), object: undefined };
  const found = assertFound(await lookup.get(namespace), namespace);
  return { labels: labelsOf(found), object: found };
}

/** The API's policies and webhooks are not applied to their own configuration, so that a broken one can always be fixed. */
export function configuresAdmission({ resource }: AdmissionSubject): boolean {
  return resource.group === "admissionregistration.k8s.io";
}
