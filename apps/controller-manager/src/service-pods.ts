// Indexed lookups between Services and the pods that they select.
import type { EndpointSlice, Pod, Service } from "@triarch/apimachinery";
import { objectKey, resourceRefs } from "@triarch/client";
import { serviceNameLabel, stableJson } from "@triarch/reconcile";
import type { ControllerContext } from "./controller.ts";

export interface ServicePods {
  podsOf(service: Service): readonly Pod[];
  /** The keys of the Services that select a pod. */
  servicesOf(pod: Pod): readonly string[];
}

/** Also calls `enqueue` for each Service whose endpoints a change of a pod may affect. */
export function watchServicePods({ informers }: ControllerContext, enqueue: (key: string) => void): ServicePods {
  const selecting = informers.selecting<Service>(
    resourceRefs.services,
    ({ spec }) => spec?.selector && { matchLabels: spec.selector },
  );
  const servicesOf = (pod: Pod): string[] => selecting(pod).map(objectKey);
  informers.get<Pod>(resourceRefs.pods).onChange((event) => {
    const keys = (event.type === "updated" ? [event.object, event.previous] : [event.object]).flatMap(servicesOf);
    if (
      keys.length === 0 ||
      (event.type === "updated" && endpointFacts(event.object) === endpointFacts(event.previous))
    )
      return;
    for (const key of keys) enqueue(key);
  });
  const podsOf = ({ metadata, spec }: Service): readonly Pod[] =>
    spec?.selector === undefined
      ? []
      : informers.select<Pod>(resourceRefs.pods, metadata?.namespace ?? "", { matchLabels: spec.selector });
  return { podsOf, servicesOf };
}

/** Returns a lookup of the slices that are labelled for a Service, by its key. */
export function indexSlices({ informers }: ControllerContext): (key: string) => readonly EndpointSlice[] {
  return informers.index<EndpointSlice>(resourceRefs.endpointSlices, "service", ({ metadata }) => [
    `${metadata?.namespace}/${metadata?.labels?.[serviceNameLabel] ?? ""}`,
  ]);
}

/** The fields of a pod that its endpoints depend on. */
function endpointFacts({ metadata, spec, status }: Pod): string {
  const ready = status?.conditions?.find(({ type }) => type === "Ready")?.status;
  return stableJson([
    metadata?.labels,
    metadata?.deletionTimestamp,
    status?.podIP,
    status?.podIPs,
    status?.phase,
    ready,
    spec?.nodeName,
  ]);
}
