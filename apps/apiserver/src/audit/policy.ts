// What is written about which request: a policy of audit.k8s.io/v1, as kube-apiserver's `--audit-policy-file` has it.
// The first rule that fits decides; no rule, no event.
import type { RequestAttributes, UserInfo } from "@triarch/auth";
import { parseYaml } from "@triarch/config-file";
import { UsageError } from "../usage-error.ts";

export const levels = ["None", "Metadata", "Request", "RequestResponse"] as const;
export const stages = ["RequestReceived", "ResponseStarted", "ResponseComplete", "Panic"] as const;
export type Level = (typeof levels)[number];
export type Stage = (typeof stages)[number];

export interface Decision {
  readonly level: Level;
  readonly omitStages: readonly Stage[];
  readonly omitManagedFields: boolean;
  /** What a refusal says may repeat the body, which is not to be written down. */
  readonly hidesRefusals?: boolean;
}

export interface AuditPolicy {
  /** @param user undefined: somebody whose credentials were refused */
  decide(user: UserInfo | undefined, attributes: RequestAttributes): Decision;
}

interface Resources {
  readonly group: string;
  readonly resources: readonly string[];
  readonly resourceNames: readonly string[];
}

interface Rule extends Decision {
  readonly users: readonly string[];
  readonly userGroups: readonly string[];
  readonly verbs: readonly string[];
  readonly resources: readonly Resources[];
  readonly namespaces: readonly string[];
  readonly nonResourceURLs: readonly string[];
}

/** Whose bodies are secrets: a rule that does not call them by name writes no more than metadata. */
const secret: ReadonlySet<string> = new Set([
  ...["/secrets", "/serviceaccounts/token", "authentication.k8s.io/tokenreviews"],
]);

/** @throws UsageError that names the file and what is wrong in it */
export function readAuditPolicy(text: string, file: string): AuditPolicy {
  const reader = new PolicyReader(file);
  const root = reader.map(parsed(text, file), "policy");
  reader.only(root, "", ["apiVersion", "kind", "metadata", "omitStages", "omitManagedFields", "rules"]);
  if (root["apiVersion"] !== "audit.k8s.io/v1" || root["kind"] !== "Policy") {
    return reader.fail("apiVersion and kind", "must be audit.k8s.io/v1 and Policy");
  }
  const omitStages = reader.oneOf(root, "", "omitStages", stages);
  const omitManagedFields = reader.flag(root, "", "omitManagedFields") ?? false;
  const rules = reader.maps(root, "", "rules").map((rule, at) => {
    const own = readRule(reader, rule, `rules[${at}].`);
    return {
      ...own,
      omitStages: [...omitStages, ...own.omitStages],
      omitManagedFields: own.omitManagedFields ?? omitManagedFields,
    };
  });
  if (rules.length === 0) reader.fail("rules", "must have at least one");
  const nothing: Decision = { level: "None", omitStages, omitManagedFields };
  return {
    decide: (user, attributes) => {
      const rule = rules.find((one) => fits(one, user, attributes));
      if (rule === undefined || rule.level === "None") return rule ?? nothing;
      const isHidden = isSecret(attributes) && (rule.level === "Metadata" || !namesIt(rule, attributes));
      return isHidden ? { ...rule, level: "Metadata", hidesRefusals: true } : rule;
    },
  };
}

const ruleKeys = [
  ...["level", "users", "userGroups", "verbs", "resources", "namespaces", "nonResourceURLs"],
  ...["omitStages", "omitManagedFields"],
];

function readRule(reader: PolicyReader, rule: Section, path: string) {
  reader.only(rule, path, ruleKeys);
  const level = levels.find((one) => one === rule["level"]);
  if (level === undefined) return reader.fail(`${path}level`, `must be one of ${levels.join(", ")}`);
  const resources = reader.maps(rule, path, "resources").map((one, at) => {
    const where = `${path}resources[${at}].`;
    reader.only(one, where, ["group", "resources", "resourceNames"]);
    const [group = ""] = reader.texts({ group: one["group"] ?? [] }, where, "group");
    const read = {
      ...{ group, resources: reader.texts(one, where, "resources") },
      resourceNames: reader.texts(one, where, "resourceNames"),
    };
    if (read.resourceNames.length > 0 && read.resources.length === 0) {
      reader.fail(`${where}resourceNames`, "needs at least one of resources");
    }
    return read;
  });
  const [namespaces, urls] = [reader.texts(rule, path, "namespaces"), reader.texts(rule, path, "nonResourceURLs")];
  if (urls.length > 0 && resources.length + namespaces.length > 0) {
    reader.fail(`${path}nonResourceURLs`, "cannot be combined with resources or namespaces; write two rules");
  }
  const wrongUrl = urls.find((url) => url !== "*" && !/^\/[^*]*\*?$/.test(url));
  if (wrongUrl !== undefined) {
    reader.fail(`${path}nonResourceURLs`, `"${wrongUrl}" must begin with / and may have * only at its end`);
  }
  return {
    ...{ level, resources, namespaces, nonResourceURLs: urls, users: reader.texts(rule, path, "users") },
    ...{ userGroups: reader.texts(rule, path, "userGroups"), verbs: reader.texts(rule, path, "verbs") },
    omitStages: reader.oneOf(rule, path, "omitStages", stages),
    omitManagedFields: reader.flag(rule, path, "omitManagedFields"),
  };
}

function fits(rule: Rule, user: UserInfo | undefined, attributes: RequestAttributes): boolean {
  const { users, userGroups, verbs, resources, namespaces, nonResourceURLs } = rule;
  if (users.length > 0 && (user === undefined || !users.includes(user.name))) return false;
  if (userGroups.length > 0 && user?.groups.some((group) => userGroups.includes(group)) !== true) return false;
  if (verbs.length > 0 && !verbs.includes(attributes.verb)) return false;
  if (resources.length + namespaces.length > 0) {
    if (attributes.kind === "path") return false;
    if (namespaces.length > 0 && !namespaces.includes(attributes.namespace)) return false;
    return resources.length === 0 || resources.some((one) => covers(one, attributes));
  }
  if (nonResourceURLs.length === 0) return true;
  if (attributes.kind === "resource") return false;
  const { path } = attributes;
  return nonResourceURLs.some((url) => (url.endsWith("*") ? path.startsWith(url.slice(0, -1)) : url === path));
}

type OfResource = Extract<RequestAttributes, { readonly kind: "resource" }>;

function covers(ruled: Resources, { apiGroup, resource, subresource, name }: OfResource): boolean {
  if (ruled.group !== apiGroup && ruled.group !== "*") return false;
  if (ruled.resources.length === 0) return true;
  if (ruled.resourceNames.length > 0 && !ruled.resourceNames.includes(name)) return false;
  const whole = subresource === "" ? resource : `${resource}/${subresource}`;
  const patterns = ["*", whole, `${resource}/*`, ...(subresource === "" ? [] : [`*/${subresource}`])];
  return ruled.resources.some((one) => patterns.includes(one));
}

function isSecret(attributes: RequestAttributes): attributes is OfResource {
  return attributes.kind === "resource" && secret.has(`${attributes.apiGroup}/${pathOf(attributes)}`);
}

function namesIt({ resources }: Rule, attributes: OfResource): boolean {
  return resources.some((one) => one.group === attributes.apiGroup && one.resources.includes(pathOf(attributes)));
}

function pathOf({ resource, subresource }: OfResource): string {
  return subresource === "" ? resource : `${resource}/${subresource}`;
}

type Section = Readonly<Record<string, unknown>>;

function parsed(text: string, file: string): unknown {
  try {
    return parseYaml(text, file);
  } catch (error) {
    throw new UsageError((error as Error).message, { cause: error });
  }
}

class PolicyReader {
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  fail(path: string, why: string): never {
    throw new UsageError(`${this.#file}: ${path} ${why}`);
  }

  only(given: Section, path: string, known: readonly string[]): void {
    const other = Object.keys(given).find((key) => !known.includes(key));
    if (other !== undefined) this.fail(path + other, `is not known; known are ${known.join(", ")}`);
  }

  map(value: unknown, path: string): Section {
    if (typeof value !== "object" || value === null || Array.isArray(value)) return this.fail(path, "must be a map");
    return value as Section;
  }

  maps(given: Section, path: string, key: string): readonly Section[] {
    const value = given[key] ?? [];
    if (!Array.isArray(value)) return this.fail(path + key, "must be a list");
    return value.map((one, at) => this.map(one, `${path}${key}[${at}]`));
  }

  texts(given: Section, path: string, key: string): readonly string[] {
    const value = given[key] ?? [];
    const list: readonly unknown[] = Array.isArray(value) ? value : [value];
    const isTexts = (all: readonly unknown[]): all is readonly string[] => all.every((one) => typeof one === "string");
    return isTexts(list) ? list : this.fail(path + key, "must be strings");
  }

  oneOf<T extends string>(given: Section, path: string, key: string, known: readonly T[]): readonly T[] {
    return this.texts(given, path, key).map((text) => {
      const found = known.find((one) => one === text);
      return found ?? this.fail(path + key, `has "${text}"; known are ${known.join(", ")}`);
    });
  }

  flag(given: Section, path: string, key: string): boolean | undefined {
    const value = given[key];
    return value === undefined || typeof value === "boolean" ? value : this.fail(path + key, "must be true or false");
  }
}
