// Prevents privilege escalation: a user may grant only the permissions that they hold.
import { pathMatches, type PolicyRule } from "./policy-rule.ts";

/** A short role can expand to millions of permissions. Realistic roles have a few hundred. */
const checkedRightsMax = 20_000;
/** A step compares one value with one held rule, and a user who can write roles can hold any number of rules. */
const checkStepsMax = 1_000_000;
/** Each missing permission repeats its names. The check ends once they are longer than any response. */
const missingLengthMax = 131_072;
/** A longer list of a held rule is searched through a set. */
const scannedValuesMax = 8;

/** Returns the permissions that `wanted` grants and `held` does not, sorted and in Kubernetes' notation. */
export function missingRights(held: readonly PolicyRule[], wanted: readonly PolicyRule[]): readonly string[] {
  if (wanted.reduce((sum, rule) => sum + rightsIn(rule), 0) > checkedRightsMax) {
    return [`more than ${checkedRightsMax} rights at once, which are too many to check`];
  }
  const check = new Check(held);
  const verbsByTarget = new Map<string, { readonly target: Target; readonly verbs: string[] }>();
  let length = 0;
  for (const { verb, target } of check.missing(wanted)) {
    const key = JSON.stringify(target);
    const entry = verbsByTarget.get(key) ?? { target, verbs: [] };
    verbsByTarget.set(key, entry);
    entry.verbs.push(verb);
    length += key.length + verb.length;
    if (length > missingLengthMax) break;
  }
  if (check.isExhausted) return ["more rights than can be compared with the rules that the user holds; split the role"];
  return [...verbsByTarget.values()].map(({ target, verbs }) => ruleText({ ...target, verbs })).sort();
}

function rightsIn({ verbs, apiGroups, resources, resourceNames, nonResourceURLs }: PolicyRule): number {
  const names = Math.max(resourceNames?.length ?? 0, 1);
  return verbs.length * ((apiGroups?.length ?? 0) * (resources?.length ?? 0) * names + (nonResourceURLs?.length ?? 0));
}

/** One resource, object or path. */
type Target = Omit<PolicyRule, "verbs">;

interface Right {
  readonly verb: string;
  readonly target: Target;
}

/** Narrows the held rules by verb, group and resource in turn, so that each is compared once for all that follow it. */
class Check {
  readonly #held: readonly PolicyRule[];
  #stepsLeft = checkStepsMax;

  constructor(held: readonly PolicyRule[]) {
    this.#held = held;
  }

  /** If so, `missing` has ended early. */
  get isExhausted(): boolean {
    return this.#stepsLeft < 0;
  }

  *missing(wanted: readonly PolicyRule[]): Generator<Right> {
    for (const rule of wanted.filter((candidate) => rightsIn(candidate) > 0)) {
      for (const verb of rule.verbs) {
        const held = this.#narrowed(this.#held, ({ verbs }) => hasOrAny(verbs, verb));
        for (const target of this.#missingResources(held, rule)) yield { verb, target };
        for (const path of rule.nonResourceURLs ?? []) {
          if (!this.#holdsPath(held, path)) yield { verb, target: { nonResourceURLs: [path] } };
        }
        if (this.isExhausted) return;
      }
    }
  }

  *#missingResources(ofVerb: readonly PolicyRule[], rule: PolicyRule): Generator<Target> {
    const { apiGroups = [], resources = [], resourceNames = [] } = rule;
    for (const group of resources.length === 0 ? [] : apiGroups) {
      const ofGroup = this.#narrowed(ofVerb, (held) => hasOrAny(held.apiGroups ?? [], group));
      for (const resource of resources) {
        const forms = coveringForms(resource);
        this.#stepsLeft -= resource.length / 32;
        const candidates = this.#narrowed(ofGroup, (held) => forms.some((form) => has(held.resources ?? [], form)));
        if (this.isExhausted) return;
        if (candidates.some((held) => (held.resourceNames ?? []).length === 0)) continue;
        for (const name of resourceNames.length === 0 ? [undefined] : resourceNames) {
          if (this.#narrowed(candidates, (held) => has(held.resourceNames ?? [], name ?? "")).length > 0) continue;
          yield { apiGroups: [group], resources: [resource], ...(name === undefined ? {} : { resourceNames: [name] }) };
        }
      }
    }
  }

  #holdsPath(held: readonly PolicyRule[], path: string): boolean {
    const covering = this.#narrowed(held, ({ nonResourceURLs = [] }) => {
      this.#stepsLeft -= nonResourceURLs.length * (1 + path.length / 32);
      return !this.isExhausted && nonResourceURLs.some((url) => pathMatches(url, path));
    });
    return covering.length > 0;
  }

  /** Returns no rules once the steps are used up. */
  #narrowed(rules: readonly PolicyRule[], covers: (rule: PolicyRule) => boolean): readonly PolicyRule[] {
    this.#stepsLeft -= rules.length;
    return this.isExhausted ? [] : rules.filter(covers);
  }
}

/** The entries of `resources` that `ruleAllows` accepts for this one. */
function coveringForms(wanted: string): readonly string[] {
  const [resource = "", subresource = ""] = wanted.split("/", 2);
  return subresource === "" ? ["*", resource] : ["*", `${resource}/${subresource}`, `*/${subresource}`];
}

/** Rules are immutable. */
const sets = new WeakMap<readonly string[], ReadonlySet<string>>();

function has(values: readonly string[], value: string): boolean {
  if (values.length <= scannedValuesMax) return values.includes(value);
  const set = sets.get(values) ?? new Set(values);
  sets.set(values, set);
  return set.has(value);
}

function hasOrAny(values: readonly string[], value: string): boolean {
  return has(values, "*") || has(values, value);
}

/** `{APIGroups:[""], Resources:["secrets"], Verbs:["get" "list"]}` */
function ruleText({ verbs, apiGroups, resources, resourceNames, nonResourceURLs }: PolicyRule): string {
  const parts = {
    APIGroups: apiGroups,
    Resources: resources,
    NonResourceURLs: nonResourceURLs,
    ResourceNames: resourceNames,
    Verbs: verbs,
  };
  const texts = Object.entries(parts).map(([name, values = []]) =>
    values.length === 0 ? "" : `${name}:${quotedList(values)}`,
  );
  return `{${texts.filter((text) => text !== "").join(", ")}}`;
}

/** Formats a list of strings as Go does: `["a" "b"]`. */
export function quotedList(values: readonly string[]): string {
  return `[${values.map((value) => JSON.stringify(value)).join(" ")}]`;
}
