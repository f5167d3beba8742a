// The pods behind a Service.
import { labelSelectorMatcher, type Pod, type Service } from "@triarch/apimachinery";
import { namespaceOf, type IndexedState } from "./cluster-state.ts";
import { isServing } from "./workloads.ts";

/** Its ready pods. None without a selector. */
export function backendsOf(cluster: IndexedState, service: Service): readonly Pod[] {
  const matchLabels = service.spec?.selector ?? {};
  if (Object.keys(matchLabels).length === 0) return [];
  const selector = labelSelectorMatcher({ matchLabels });
  return cluster
    .podsIn(namespaceOf(service))
    .filter((pod) => selector.matches(pod.metadata?.labels ?? {}) && isServing(pod));
}
