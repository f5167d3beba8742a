// Validates the selectors of an access review, given as a raw string or as parsed requirements. Raw strings and unknown
// operators are accepted without checks.
import {
  type FieldError,
  forbidden,
  invalid,
  isObject,
  type JsonObject,
  labelKey,
  labelValue,
  listAt,
  objectAt,
  parseFieldRequirements,
  parseLabelSelector,
  required,
  SelectorError,
  textAt,
} from "@triarch/apimachinery";

export function selectorErrors(spec: JsonObject): readonly FieldError[] {
  const attributes = objectAt(spec, "resourceAttributes") ?? {};
  return (["fieldSelector", "labelSelector"] as const).flatMap((field) => {
    const selector = objectAt(attributes, field);
    if (selector === undefined) return [];
    const path = `spec.resourceAttributes.${field}`;
    const validate = field === "fieldSelector" ? fieldRequirement : labelRequirement;
    const requirements = listAt(selector, "requirements").filter(isObject);
    return [
      ...formErrors(path, textAt(selector, "rawSelector"), requirements.length),
      ...requirements.flatMap((requirement, i) => validate(`${path}.requirements[${i}]`, requirement)),
    ];
  });
}

/** Names the selectors that authorization leaves out, wholly or in part. That only makes the request broader. */
export function ignoredSelectors(spec: JsonObject): readonly string[] {
  const attributes = objectAt(spec, "resourceAttributes") ?? {};
  return (["fieldSelector", "labelSelector"] as const).flatMap((field) => {
    const selector = objectAt(attributes, field) ?? {};
    const requirements = listAt(selector, "requirements").filter(isObject);
    const usable = requirements.filter((requirement) => {
      const operator = textAt(requirement, "operator");
      if (field === "labelSelector") return ["In", "NotIn", "Exists", "DoesNotExist"].includes(operator);
      return ["In", "NotIn"].includes(operator) && listAt(requirement, "values").length === 1;
    });
    const parse = field === "fieldSelector" ? parseFieldRequirements : parseLabelSelector;
    if (usable.length === requirements.length && parses(() => parse(textAt(selector, "rawSelector")))) return [];
    return [`spec.resourceAttributes.${field} ${usable.length > 0 ? "partially " : ""}ignored due to parse error`];
  });
}

function parses(parse: () => unknown): boolean {
  try {
    parse();
    return true;
  } catch (error) {
    if (error instanceof SelectorError) return false;
    throw error;
  }
}

function formErrors(path: string, raw: string, count: number): readonly FieldError[] {
  if (raw !== "" && count > 0) {
    return [invalid(`${path}.rawSelector`, raw, "may not specified at the same time as requirements")];
  }
  if (raw !== "" || count > 0) return [];
  return [required(`${path}.requirements`, `when ${path} is specified, requirements or rawSelector is required`)];
}

function fieldRequirement(path: string, requirement: JsonObject): readonly FieldError[] {
  const missing = textAt(requirement, "key") === "" ? [required(`${path}.key`, "must be specified")] : [];
  return [...missing, ...countErrors(path, requirement)];
}

function labelRequirement(path: string, requirement: JsonObject): readonly FieldError[] {
  const key = textAt(requirement, "key");
  const values = listAt(requirement, "values").filter((value) => typeof value === "string");
  return [
    ...countErrors(path, requirement),
    ...labelKey(key).map((text) => invalid(`${path}.key`, key, text)),
    ...values.flatMap((value, i) => labelValue(value).map((text) => invalid(`${path}.values[${i}]`, value, text))),
  ];
}

/** Checks that the number of values suits the operator. */
function countErrors(path: string, requirement: JsonObject): readonly FieldError[] {
  const operator = textAt(requirement, "operator");
  const count = listAt(requirement, "values").length;
  if ((operator === "In" || operator === "NotIn") && count === 0) {
    return [required(`${path}.values`, "must be specified when `operator` is 'In' or 'NotIn'")];
  }
  if ((operator === "Exists" || operator === "DoesNotExist") && count > 0) {
    return [forbidden(`${path}.values`, "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")];
  }
  return [];
}
