// Writes the combined rules into aggregated ClusterRoles, so that users can see what they allow.
import { type ClusterRole, labelSelectorMatcher, type PolicyRule } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { stableJson } from "@triarch/reconcile";
import { queueController, type Controller, type ControllerContext } from "../controller.ts";

export function roleAggregationController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const ref = resourceRefs.clusterRoles;
  const roles = informers.get<ClusterRole>(ref);

  const rulesOf = (role: ClusterRole): readonly PolicyRule[] => {
    const matchers = (role.aggregationRule?.clusterRoleSelectors ?? []).map((selector) =>
      labelSelectorMatcher(selector),
    );
    const found = new Map<string, PolicyRule>();
    const others = roles.lister.list().filter((candidate) => candidate.metadata?.name !== role.metadata?.name);
    for (const source of others.toSorted((left, right) => (nameOf(left) < nameOf(right) ? -1 : 1))) {
      if (!matchers.some((matcher) => matcher.matches(source.metadata?.labels ?? {}))) continue;
      for (const rule of source.rules ?? []) found.set(stableJson(rule), rule);
    }
    return [...found.values()];
  };

  const controller = queueController(context, "clusterrole-aggregation", {
    concurrency: 1,
    async reconcile(name) {
      const role = roles.lister.get(name);
      if (role?.aggregationRule === undefined) return;
      const rules = rulesOf(role);
      if (stableJson(rules) === stableJson(role.rules ?? [])) return;
      await client.update(ref, { ...role, rules: [...rules] });
    },
  });
  // Any changed role may belong to any aggregated role. There are few, so all are queued.
  roles.onChange(() => {
    for (const role of roles.lister.list()) if (role.aggregationRule !== undefined) controller.queue.add(nameOf(role));
  });
  return controller;
}

function nameOf(role: ClusterRole): string {
  return role.metadata?.name ?? "";
}
