// PodSecurity: enforces the Pod Security Standard that a namespace's labels select. Violating pods are rejected, and
// violating pod templates only cause warnings. Tightening a namespace warns about existing pods that violate the new
// level.
import { isDeepStrictEqual } from "node:util";
import { findResource } from "@triarch/api";
import {
  deepEqual,
  forbiddenRequest,
  invalidObject,
  isObject,
  type JsonObject,
  listAt,
  objectAt,
  type PodSpec,
  qualifiedResource,
  StatusError,
  textAt,
  typed,
} from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import type { ResourceStore } from "@triarch/api-storage";
import type { AdmissionPlugin, WriteAdmission } from "./admission.ts";
import { assertFound, type NamespaceLookup } from "./namespace-lookup.ts";
import { subjectOf } from "./pod-security/check.ts";
import { discoveredClassViolation } from "./pod-security/discovered-classes.ts";
import { detailText, violations } from "./pod-security/evaluate.ts";
import { existingPodWarnings } from "./pod-security/existing-pods.ts";
import {
  compareLevels,
  isPrivileged,
  levelVersionText,
  type NamespacePolicy,
  namespacePolicy,
  privilegedPolicy,
} from "./pod-security/namespace-policy.ts";

export interface PodSecurityConfiguration {
  /** For namespaces without labels. */
  readonly defaults: NamespacePolicy;
  readonly exemptions: Readonly<Record<"usernames" | "namespaces" | "runtimeClasses", readonly string[]>>;
}

const unconfigured: PodSecurityConfiguration = {
  defaults: privilegedPolicy,
  exemptions: { usernames: [], namespaces: [], runtimeClasses: [] },
};
const auditPrefix = "pod-security.kubernetes.io/";

/** The field path of each resource's pod template. */
const templatePaths: Readonly<Record<string, readonly string[]>> = {
  replicationcontrollers: ["spec", "template"],
  podtemplates: ["template"],
  "replicasets.apps": ["spec", "template"],
  "deployments.apps": ["spec", "template"],
  "statefulsets.apps": ["spec", "template"],
  "daemonsets.apps": ["spec", "template"],
  "jobs.batch": ["spec", "template"],
  "cronjobs.batch": ["spec", "jobTemplate", "spec", "template"],
};

export function podSecurity(
  store: ResourceStore,
  namespaces: NamespaceLookup,
  { defaults, exemptions } = unconfigured,
): AdmissionPlugin {
  const pods = assertDefined(findResource("", "v1", "pods"), "pods are not served");

  const hasExemptRuntime = (pod: JsonObject): boolean =>
    exemptions.runtimeClasses.includes(textAt(objectAt(pod, "spec"), "runtimeClassName"));

  const exemptionOf = ({ namespace, user }: WriteAdmission, pod: JsonObject): string | undefined => {
    if (exemptions.namespaces.includes(namespace)) return "namespace";
    if (exemptions.usernames.includes(user.name)) return "user";
    return hasExemptRuntime(pod) ? "runtimeClass" : undefined;
  };

  const validatePod = async (
    request: WriteAdmission,
    pod: JsonObject,
    use: "create" | "update" | "template",
  ): Promise<void> => {
    const exemption = exemptionOf(request, pod);
    if (exemption !== undefined) return void request.auditAnnotations?.set(`${auditPrefix}exempt`, exemption);
    const namespace = assertFound(await namespaces.get(request.namespace), request.namespace);
    const { policy } = namespacePolicy(mapAt(namespace, "labels"), defaults);
    await evaluate(request, pod, policy, use !== "template");
    if (use === "update" || policy.enforce.level === "privileged") return;
    const violation = await discoveredClassViolation(store, pod);
    if (violation === undefined) return;
    if (use === "template") request.warnings.push(violation);
    else throw new StatusError(forbiddenRequest(request.resource, nameOf(pod), violation));
  };

  const validate = async (request: WriteAdmission, next: JsonObject, old: JsonObject | undefined): Promise<void> => {
    const name = qualifiedResource(request.resource);
    if (name === "pods") {
      if (request.subresource === "status" || (old !== undefined && !isSignificant(next, old))) return;
      return validatePod(request, next, old === undefined ? "create" : "update");
    }
    if ((request.subresource ?? "") !== "") return;
    if (name === "namespaces") return validateNamespace(request, next, old);
    const template = templatePaths[name]?.reduce<JsonObject | undefined>(
      (object, key) => (object === undefined ? undefined : objectAt(object, key)),
      next,
    );
    if (template !== undefined) await validatePod(request, template, "template");
  };

  const validateNamespace = async (
    request: WriteAdmission,
    next: JsonObject,
    old: JsonObject | undefined,
  ): Promise<void> => {
    const { policy, errors } = namespacePolicy(mapAt(next, "labels"), defaults);
    const before = old === undefined ? undefined : namespacePolicy(mapAt(old, "labels"), defaults);
    const name = nameOf(next);
    if (errors.length > 0 && !deepEqual(fieldsOf(errors), fieldsOf(before?.errors ?? []))) {
      throw new StatusError(invalidObject(request.resource, name, errors));
    }
    if (exemptions.namespaces.includes(name)) {
      if (isPrivileged(policy) || isDeepStrictEqual(policy, before?.policy ?? defaults)) return;
      request.warnings.push(`namespace "${name}" is exempt from Pod Security, and its policy will be ignored`);
      return;
    }
    if (before === undefined || !isStricter(policy.enforce, before.policy.enforce)) return;
    const { items } = await store.list(pods, { namespace: name, resourceVersion: "0" });
    request.warnings.push(
      ...existingPodWarnings(
        name,
        policy.enforce,
        items.map((item) => item.object()).filter((pod) => !hasExemptRuntime(pod)),
      ),
    );
  };

  return {
    name: "PodSecurity",
    validateCreate: (request) => validate(request, request.object, undefined),
    validateUpdate: validate,
  };
}

/** @throws StatusError 403 for a pod */
async function evaluate(
  request: WriteAdmission,
  pod: JsonObject,
  policy: NamespacePolicy,
  enforces: boolean,
): Promise<void> {
  if (isPrivileged(policy)) return;
  const subject = subjectOf(typed<PodSpec>(objectAt(pod, "spec") ?? {}), mapAt(pod, "annotations"));
  const { enforce, audit, warn } = policy;
  if (enforces) request.auditAnnotations?.set(`${auditPrefix}enforce-policy`, levelVersionText(enforce));
  const audited = violations(subject, audit);
  if (audited.length > 0) {
    const text = `would violate PodSecurity "${levelVersionText(audit)}": ${detailText(audited)}`;
    request.auditAnnotations?.set(`${auditPrefix}audit-violations`, text);
  }
  if (request.pause !== undefined) await request.pause();
  const denied = enforces ? violations(subject, enforce) : [];
  if (denied.length > 0) {
    const why = `violates PodSecurity "${levelVersionText(enforce)}": ${detailText(denied)}`;
    throw new StatusError(forbiddenRequest(request.resource, nameOf(pod), why));
  }
  if (request.pause !== undefined) await request.pause();
  const found = violations(subject, warn);
  if (found.length === 0) return;
  request.warnings.push(`would violate PodSecurity "${levelVersionText(warn)}": ${detailText(found)}`);
}

/** A pod update is checked again only if its containers or their images change. */
function isSignificant(next: JsonObject, old: JsonObject): boolean {
  const [spec, oldSpec] = [objectAt(next, "spec") ?? {}, objectAt(old, "spec") ?? {}];
  const images = (of: JsonObject, list: string): JsonObject[] =>
    listAt(of, list)
      .filter(isObject)
      .map((container) => ({ name: textAt(container, "name"), image: textAt(container, "image") }));
  return ["containers", "initContainers", "ephemeralContainers"].some(
    (list) => !deepEqual(images(spec, list), images(oldSpec, list)),
  );
}

function isStricter(next: NamespacePolicy["enforce"], old: NamespacePolicy["enforce"]): boolean {
  if (next.level === "privileged") return false;
  return next.minor === old.minor ? compareLevels(next.level, old.level) > 0 : true;
}

function fieldsOf(errors: readonly { readonly field: string; readonly badValue?: JsonObject[string] }[]): JsonObject[] {
  return errors.map(({ field, badValue }) => ({ field, badValue: badValue ?? null }));
}

function nameOf(object: JsonObject): string {
  return textAt(objectAt(object, "metadata"), "name");
}

function mapAt(object: JsonObject, key: "labels" | "annotations"): JsonObject {
  return objectAt(objectAt(object, "metadata") ?? {}, key) ?? {};
}
