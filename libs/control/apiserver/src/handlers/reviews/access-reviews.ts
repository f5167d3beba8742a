// The authorization.k8s.io reviews. They use the same authorizer as real requests.
import {
  badRequest,
  childOf,
  type FieldError,
  invalid,
  type JsonObject,
  listAt,
  type MutableObject,
  objectAt,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import { nodeNameOf, type PolicyRule, type RequestAttributes, type UserInfo } from "@triarch/auth";
import type { RequestDetails } from "../../identity/access-review-spec.ts";
import { extraOf } from "../../identity/configured-tokens.ts";
import type { ApiResponse } from "../../request/response.ts";
import { pauseAfterParsing } from "../../request/pause.ts";
import { selectedValue } from "../../request/request-info.ts";
import type { ResourceCall } from "../api.ts";
import { ignoredSelectors, selectorErrors } from "./access-selectors.ts";
import { handleReview, metadataErrors, rejectInvalid } from "./review.ts";

export async function handleSubjectAccessReview(call: ResourceCall): Promise<ApiResponse> {
  return handleReview(call, (review) => {
    const spec = childOf(review, "spec");
    rejectInvalid(() => [...subjectErrors(spec), ...metadataErrors(review, [], "must be empty")]);
    return decided(call, subjectOf(spec), spec);
  });
}

export async function handleSelfSubjectAccessReview(call: ResourceCall): Promise<ApiResponse> {
  return handleReview(call, (review) => {
    const spec = childOf(review, "spec");
    rejectInvalid(() => [...kindErrors(spec), ...selectorErrors(spec), ...metadataErrors(review, [], "must be empty")]);
    return decided(call, call.request.user, spec);
  });
}

export async function handleLocalSubjectAccessReview(call: ResourceCall): Promise<ApiResponse> {
  return handleReview(call, (review) => {
    const spec = childOf(review, "spec");
    rejectInvalid(() => [
      ...subjectErrors(spec),
      ...metadataErrors(review, ["namespace"], "must be empty except for namespace"),
      ...localErrors(spec, call.info.namespace),
    ]);
    return decided(call, subjectOf(spec), spec);
  });
}

export async function handleSelfSubjectRulesReview(call: ResourceCall): Promise<ApiResponse> {
  return handleReview(call, (review) => {
    const namespace = textAt(objectAt(review, "spec"), "namespace");
    if (namespace === "") throw new StatusError(badRequest("no namespace on request"));
    // The response repeats nothing of the request.
    Object.assign(review, { metadata: {}, spec: {} });
    const { user } = call.request;
    // A kubelet's access to pods and Secrets depends on its node, which no rule can express.
    const isNode = nodeNameOf(user) !== undefined;
    const incomplete = isNode || call.api.identity.authorizers.usesWebhooksFor(user);
    return {
      ...rulesStatus(call.api.identity.authorizer.rulesFor(user, namespace)),
      incomplete,
      ...(incomplete
        ? { evaluationError: `${isNode ? "node" : "webhook"} authorizer does not support user rule resolution` }
        : {}),
    };
  });
}

async function decided({ api, request }: ResourceCall, user: UserInfo, spec: JsonObject): Promise<JsonObject> {
  const { authorizers, reasonFor } = api.identity;
  const attributes = attributesOf(spec);
  const decision = await authorizers.decide(user, attributes, () =>
    detailsOf(objectAt(spec, "resourceAttributes") ?? {}),
  );
  // The decision and its reason each go through all groups of the subject.
  await pauseAfterParsing(api.platform, request.body);
  const { allowed, denied = false, error, reason = denied ? "" : reasonFor(user, attributes) } = decision;
  const problems = [...(error === undefined ? [] : [error]), ...ignoredSelectors(spec)];
  return {
    allowed,
    ...(denied && { denied }),
    ...(reason !== "" && { reason }),
    ...(problems.length > 0 && { evaluationError: problems.join("; ") }),
  };
}

function detailsOf(wanted: JsonObject): RequestDetails {
  const rawSelector = (field: string): string => textAt(objectAt(wanted, field), "rawSelector");
  return {
    version: textAt(wanted, "version"),
    fieldSelector: rawSelector("fieldSelector"),
    labelSelector: rawSelector("labelSelector"),
  };
}

function attributesOf(spec: JsonObject): RequestAttributes {
  const path = objectAt(spec, "nonResourceAttributes");
  if (path !== undefined) return { kind: "path", verb: textAt(path, "verb"), path: textAt(path, "path") };
  const wanted = objectAt(spec, "resourceAttributes");
  return {
    kind: "resource",
    verb: textAt(wanted, "verb"),
    apiGroup: textAt(wanted, "group"),
    resource: textAt(wanted, "resource"),
    subresource: textAt(wanted, "subresource"),
    namespace: textAt(wanted, "namespace"),
    name: textAt(wanted, "name"),
    selectedNodeName: selectedValue(textAt(objectAt(wanted ?? {}, "fieldSelector"), "rawSelector"), "spec.nodeName"),
  };
}

function subjectOf(spec: JsonObject): UserInfo {
  const groups = listAt(spec, "groups").filter((group) => typeof group === "string");
  return { name: textAt(spec, "user"), uid: textAt(spec, "uid"), groups, ...extraOf(spec) };
}

function subjectErrors(spec: JsonObject): readonly FieldError[] {
  const named = textAt(spec, "user") !== "" || listAt(spec, "groups").length > 0;
  return [
    ...kindErrors(spec),
    ...(named ? [] : [invalid("spec.user", textAt(spec, "user"), "at least one of user or group must be specified")]),
    ...selectorErrors(spec),
  ];
}

/** A review must have either resource or non-resource attributes. */
function kindErrors(spec: JsonObject): readonly FieldError[] {
  const resource = objectAt(spec, "resourceAttributes");
  const path = objectAt(spec, "nonResourceAttributes");
  if ((resource === undefined) !== (path === undefined)) return [];
  const why = "exactly one of nonResourceAttributes or resourceAttributes must be specified";
  return [invalid("spec", path && shownPath(path), why)];
}

function localErrors(spec: JsonObject, namespace: string): readonly FieldError[] {
  const resource = objectAt(spec, "resourceAttributes");
  const path = objectAt(spec, "nonResourceAttributes");
  const wanted = textAt(resource, "namespace");
  return [
    ...(resource === undefined || wanted === namespace
      ? []
      : [invalid("spec.resourceAttributes.namespace", wanted, "must match metadata.namespace")]),
    ...(path === undefined
      ? []
      : [invalid("spec.nonResourceAttributes", shownPath(path), "disallowed on this kind of request")]),
  ];
}

/** Formats the attributes as Kubernetes' errors do. */
function shownPath(attributes: JsonObject): JsonObject {
  return { Path: textAt(attributes, "path"), Verb: textAt(attributes, "verb") };
}

function rulesStatus(rules: readonly PolicyRule[]): MutableObject {
  const resourceRules: MutableObject[] = [];
  const nonResourceRules: MutableObject[] = [];
  for (const { verbs, apiGroups = [], resources = [], resourceNames = [], nonResourceURLs = [] } of rules) {
    if (resources.length > 0) {
      resourceRules.push({
        verbs: [...verbs],
        apiGroups: [...apiGroups],
        resources: [...resources],
        ...(resourceNames.length === 0 ? {} : { resourceNames: [...resourceNames] }),
      });
    }
    if (nonResourceURLs.length > 0) {
      nonResourceRules.push({ verbs: [...verbs], nonResourceURLs: [...nonResourceURLs] });
    }
  }
  return { resourceRules, nonResourceRules };
}
