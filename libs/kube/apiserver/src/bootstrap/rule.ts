// A compact notation for the tables of default roles. Lists are separated by spaces, and `core` is the core API group.
import type { PolicyRule } from "@triarch/auth/internal";

/** Rules by role name. */
export type RoleTable = Readonly<Record<string, readonly PolicyRule[]>>;

/** A rule on resources. */
export function rule(verbs: string, groups: string, resources: string, names?: string): PolicyRule {
  return {
    verbs: verbs.split(" "),
    apiGroups: groups.split(" ").map((group) => (group === "core" ? "" : group)),
    resources: resources.split(" "),
    ...(names === undefined ? {} : { resourceNames: names.split(" ") }),
  };
}

/** A rule on non-resource URLs. */
export function urlRule(verbs: string, urls: string): PolicyRule {
  return { verbs: verbs.split(" "), nonResourceURLs: urls.split(" ") };
}

/** The verbs that read. */
export const read = "get list watch";
/** The verbs that write. */
export const write = "create delete deletecollection patch update";
/** Permission to record events. */
export const events = rule("create patch update", "core events.k8s.io", "events");
