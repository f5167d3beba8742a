// The SubjectAccessReview that describes a request to an authorization webhook and to its match conditions.
import {
  type JsonObject,
  type LabelOperator,
  parseFieldRequirements,
  parseLabelSelector,
  SelectorError,
} from "@triarch/apimachinery";
import type { RequestAttributes, UserInfo } from "@triarch/auth";

/** What webhooks learn about a request beyond the attributes that RBAC uses. */
export interface RequestDetails {
  readonly version?: string | undefined;
  /** As in a query string. */
  readonly fieldSelector?: string | undefined;
  readonly labelSelector?: string | undefined;
}

const operators: Readonly<Partial<Record<LabelOperator, string>>> = {
  "=": "In",
  "==": "In",
  in: "In",
  "!=": "NotIn",
  notin: "NotIn",
  exists: "Exists",
  "!": "DoesNotExist",
};

/** The spec in v1. Empty fields are present, so that an expression can read them without `has`. */
export function accessReviewSpec(user: UserInfo, attributes: RequestAttributes, details: RequestDetails): JsonObject {
  const subject = { user: user.name, uid: user.uid, groups: user.groups, extra: user.extra ?? {} };
  if (attributes.kind === "path") {
    return { ...subject, nonResourceAttributes: { path: attributes.path, verb: attributes.verb } };
  }
  const { namespace, verb, apiGroup: group, resource, subresource, name } = attributes;
  const { version, fieldSelector = "", labelSelector = "" } = details;
  const resourceAttributes = { namespace, verb, group, version: version || "*", resource, subresource, name };
  if (!["list", "watch", "deletecollection"].includes(verb)) return { ...subject, resourceAttributes };
  const fields = selector("fieldSelector", () =>
    parseFieldRequirements(fieldSelector).map(({ field, operator, value }) => ({
      key: field,
      operator,
      values: [value],
    })),
  );
  const labels = selector("labelSelector", () => parseLabelSelector(labelSelector).requirements);
  return { ...subject, resourceAttributes: { ...resourceAttributes, ...fields, ...labels } };
}

interface Requirement {
  readonly key: string;
  readonly operator: LabelOperator;
  readonly values: readonly string[];
}

/** What cannot be parsed or expressed is left out. That only makes the reviewed request broader than the real one. */
function selector(field: string, parse: () => readonly Requirement[]): JsonObject {
  try {
    const requirements = parse()
      .filter(({ operator }) => operator in operators)
      .map(({ key, operator, values }) => ({ key, operator: operators[operator], values }));
    return requirements.length === 0 ? {} : { [field]: { requirements } };
  } catch (error) {
    if (error instanceof SelectorError) return {};
    throw error;
  }
}
