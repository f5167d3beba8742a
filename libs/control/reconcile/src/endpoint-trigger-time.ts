// When the change behind a write of an EndpointSlice happened. kube-proxy measures its network programming latency from it.
import { type EndpointSlice, lastChangeTriggerTime, type Pod, type Service } from "@triarch/apimachinery";

/**
 * Annotates `slice` with the earliest readiness change that it publishes. A write that publishes none has no annotation.
 * @param present the Service's slices before the write
 * @param podNamed looks in the Service's namespace
 */
export function withTriggerTime(
  slice: EndpointSlice,
  service: Service,
  present: readonly EndpointSlice[],
  podNamed: (name: string) => Pod | undefined,
): EndpointSlice {
  const wasServing = new Set(
    present
      .flatMap(({ endpoints }) => endpoints ?? [])
      .filter(({ conditions }) => conditions?.serving === true)
      .map(({ targetRef }) => targetRef?.uid),
  );
  const created = service.metadata?.creationTimestamp ?? "";
  // These times have one format, so they sort as strings.
  const [earliest] = (slice.endpoints ?? [])
    .filter(({ conditions, targetRef }) => (conditions?.serving === true) !== wasServing.has(targetRef?.uid))
    .flatMap(({ targetRef }) => podNamed(targetRef?.name ?? "")?.status?.conditions ?? [])
    .flatMap(({ type, lastTransitionTime }) => (type === "Ready" ? (lastTransitionTime ?? []) : []))
    .map((time) => (time > created ? time : created))
    .sort();
  const annotations = { ...slice.metadata?.annotations };
  if (earliest === undefined && !(lastChangeTriggerTime in annotations)) return slice;
  if (earliest === undefined) delete annotations[lastChangeTriggerTime];
  else annotations[lastChangeTriggerTime] = earliest;
  return { ...slice, metadata: { ...slice.metadata, annotations } };
}
