// Field selectors: a conjunction of equalities over a few named fields, such as
// `spec.nodeName=n1,status.phase!=Failed`. Each kind's strategy defines its supported fields and their values.
import { lookupTable } from "@triarch/base";
import { SelectorError } from "./label-selector.ts";

export interface FieldRequirement {
  readonly field: string;
  readonly operator: "=" | "!=";
  readonly value: string;
}

export interface FieldMatcher {
  readonly requirements: readonly FieldRequirement[];
  readonly matchesEverything: boolean;
  /** An absent field has the value `""`. */
  matches(fields: Readonly<Record<string, string>>): boolean;
  /** Returns the value that the selector requires for `field`, if any, so that a cache can use an index. */
  exactly(field: string): string | undefined;
}

/** Legacy field names that are still accepted. */
const aliases: Readonly<Record<string, string>> = lookupTable({ "spec.host": "spec.nodeName" });
const commonFields = ["metadata.name", "metadata.namespace"];

/**
 * @param supported the strategy's `supportedFieldSelectors`
 * @param isCustom true for custom resources, whose errors do not list the supported fields
 * @throws SelectorError for a malformed selector or an unsupported field
 */
export function parseFieldSelector(
  text: string,
  supported: readonly string[] = commonFields,
  isCustom = false,
): FieldMatcher {
  const requirements = parseFieldRequirements(text).map((requirement): FieldRequirement => {
    const newer = aliases[requirement.field] ?? requirement.field;
    const field = supported.includes(newer) ? newer : requirement.field;
    if (!supported.includes(field)) throw new SelectorError(unsupportedText(field, isCustom ? [] : supported));
    return { ...requirement, field };
  });
  const byField = constraintsOf(requirements);
  const constraints = [...byField.values()];
  return {
    requirements,
    matchesEverything: requirements.length === 0,
    matches: (fields) =>
      constraints.every(({ field, equal, excluded }) => {
        const value = fields[field] ?? "";
        return !excluded.has(value) && equal.every((wanted) => wanted === value);
      }),
    exactly: (field) => byField.get(field)?.equal[0],
  };
}

/** All requirements on one field. A kind has few fields, so a match costs the same for any number of terms. */
interface Constraint {
  readonly field: string;
  /** No other value equals the first, so no match gets past the second. */
  readonly equal: string[];
  readonly excluded: Set<string>;
}

function constraintsOf(requirements: readonly FieldRequirement[]): ReadonlyMap<string, Constraint> {
  const byField = new Map<string, Constraint>();
  for (const { field, operator, value } of requirements) {
    const constraint = byField.get(field) ?? { field, equal: [], excluded: new Set() };
    byField.set(field, constraint);
    if (operator === "!=") constraint.excluded.add(value);
    else if (constraint.equal[0] !== value) constraint.equal.push(value);
  }
  return byField;
}

/**
 * Parses a selector without checking its field names.
 *
 * @throws SelectorError if it is malformed
 */
export function parseFieldRequirements(text: string): readonly FieldRequirement[] {
  const terms = splitTerms(text)
    .filter((term) => term !== "")
    .sort();
  return terms.map((term): FieldRequirement => {
    const parts = /^(.*?)(!=|==|=)(.*)$/s.exec(term);
    if (parts === null) throw new SelectorError(`invalid selector: '${text}'; can't understand '${term}'`);
    const [, field = "", operator, value = ""] = parts;
    return { field, operator: operator === "!=" ? "!=" : "=", value: unescapeValue(value) };
  });
}

function unsupportedText(field: string, supported: readonly string[]): string {
  if (supported.length > 0 && supported.every((name) => commonFields.includes(name))) {
    return `"${field}" is not a known field selector: only "metadata.name", "metadata.namespace"`;
  }
  // Two kinds have their own messages. Each is recognized by a field that only it supports.
  if (supported.includes("status.successful")) return `field label "${field}" not supported for Job`;
  if (supported.includes("spec.driver")) {
    return `field label not supported for resource.k8s.io/v1, Kind=ResourceSlice: ${field}`;
  }
  return `field label not supported: ${field}`;
}

/** Splits at unescaped commas. */
function splitTerms(text: string): readonly string[] {
  const terms: string[] = [];
  let start = 0;
  for (let i = 0; i < text.length; i++) {
    if (text.charAt(i) === "\\") i++;
    else if (text.charAt(i) === ",") {
      terms.push(text.slice(start, i));
      start = i + 1;
    }
  }
  terms.push(text.slice(start));
  return terms;
}

function unescapeValue(value: string): string {
  let plain = "";
  for (let i = 0; i < value.length; i++) {
    const character = value.charAt(i);
    if (character === "\\") {
      const escaped = value.charAt(++i);
      if (escaped === "" || !"\\,=".includes(escaped)) {
        throw new SelectorError(`invalid field selector: invalid escape sequence: \\${escaped}`);
      }
      plain += escaped;
    } else if (character === "," || character === "=") {
      throw new SelectorError(`invalid field selector: unescaped character in value: ${character.charCodeAt(0)}`);
    } else {
      plain += character;
    }
  }
  return plain;
}
