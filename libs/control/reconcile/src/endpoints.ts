// Plans a Service's legacy Endpoints object, for clients that predate EndpointSlices.
import { isReady, type Endpoints, labelMapMatcher, type Pod, type Service } from "@triarch/apimachinery";
import { podAddress } from "./endpoint-slices.ts";
import { isBeingDeleted, stableJson } from "./objects.ts";
import { portResolver, type TargetPort } from "./target-ports.ts";

/** Maximum addresses in one Endpoints object. The rest are omitted, and an annotation records that. */
const endpointsAddressesMax = 1_000;
const endpointsManagedByLabel = "endpoints.kubernetes.io/managed-by";
const managedBy = "endpoint-controller";
const overCapacityAnnotation = "endpoints.kubernetes.io/over-capacity";
const headlessLabel = "service.kubernetes.io/headless";

type Subset = NonNullable<Endpoints["subsets"]>[number];
type Address = NonNullable<Subset["addresses"]>[number];
type Port = NonNullable<Subset["ports"]>[number];

export type EndpointsPlan =
  | { readonly kind: "none" }
  | { readonly kind: "create"; readonly endpoints: Endpoints }
  | { readonly kind: "update"; readonly endpoints: Endpoints };

/**
 * @param pods pods of the Service's namespace
 * @param present the Endpoints of the Service's name
 */
export function planEndpoints(service: Service, pods: readonly Pod[], present: Endpoints | undefined): EndpointsPlan {
  const selector = service.spec?.selector ?? {};
  if (isBeingDeleted(service) || Object.keys(selector).length === 0) return { kind: "none" };
  const matcher = labelMapMatcher(selector);
  const chosen = pods.filter((pod) => matcher.matches(pod.metadata?.labels) && isIncluded(service, pod));
  const { subsets, truncated } = subsetsOf(service, chosen);
  const headless = service.spec?.clusterIP === "None" ? { [headlessLabel]: "" } : {};
  const labels = { ...service.metadata?.labels, [endpointsManagedByLabel]: managedBy, ...headless };
  const { name = "", namespace = "" } = service.metadata ?? {};
  const { [overCapacityAnnotation]: _, ...others } = present?.metadata?.annotations ?? {};
  const annotations = truncated ? { ...others, [overCapacityAnnotation]: "truncated" } : others;
  const endpoints: Endpoints = {
    metadata: { ...present?.metadata, name, namespace, labels, annotations },
    subsets,
  };
  if (present === undefined) return { kind: "create", endpoints };
  return textOf(present) === textOf(endpoints) ? { kind: "none" } : { kind: "update", endpoints };
}

function isIncluded(service: Service, pod: Pod): boolean {
  const ended = pod.status?.phase === "Succeeded" || pod.status?.phase === "Failed";
  const leaving = isBeingDeleted(pod) && !publishesNotReady(service);
  return !ended && !leaving && podAddress(pod, service.spec?.ipFamilies?.[0]) !== undefined;
}

function publishesNotReady(service: Service): boolean {
  return service.spec?.publishNotReadyAddresses === true;
}

/** Pods with the same resolved ports share a subset. Everything is sorted, so equal states serialize identically. */
function subsetsOf(
  service: Service,
  pods: readonly Pod[],
): { readonly subsets: readonly Subset[]; readonly truncated: boolean } {
  const groups = new Map<string, { readonly ports: readonly Port[]; ready: Address[]; notReady: Address[] }>();
  const portless = service.spec?.clusterIP === "None" && (service.spec.ports ?? []).length === 0;
  const portsOf = portResolver(service, (resolved) => {
    const ports = resolved.map(endpointPort);
    return { ports, key: stableJson(ports) };
  });
  for (const pod of pods) {
    const { ports, key } = portsOf(pod);
    if (ports.length === 0 && !portless) continue;
    const group = groups.get(key) ?? { ports, ready: [], notReady: [] };
    groups.set(key, group);
    (publishesNotReady(service) || isReady(pod) ? group.ready : group.notReady).push(addressOf(service, pod));
  }
  const sorted = [...groups].sort(([left], [right]) => (left < right ? -1 : 1)).map(([, group]) => group);
  const byIp = (left: Address, right: Address): number => (left.ip < right.ip ? -1 : left.ip > right.ip ? 1 : 0);
  let capacityLeft = endpointsAddressesMax;
  let total = 0;
  const take = (addresses: Address[]): Address[] => {
    total += addresses.length;
    const taken = addresses.sort(byIp).slice(0, capacityLeft);
    capacityLeft -= taken.length;
    return taken;
  };
  // When truncating, ready addresses take precedence.
  for (const group of sorted) group.ready = take(group.ready);
  for (const group of sorted) group.notReady = take(group.notReady);
  const subsets = sorted
    .filter((group) => group.ready.length + group.notReady.length > 0)
    .map((group): Subset => ({
      ...(group.ready.length === 0 ? {} : { addresses: group.ready }),
      ...(group.notReady.length === 0 ? {} : { notReadyAddresses: group.notReady }),
      ...(group.ports.length === 0 ? {} : { ports: group.ports }),
    }));
  return { subsets, truncated: total > endpointsAddressesMax };
}

function endpointPort({ port: { name = "", appProtocol, protocol = "TCP" }, target }: TargetPort): Port {
  return {
    ...(name === "" ? {} : { name }),
    port: target,
    protocol,
    ...(appProtocol === undefined ? {} : { appProtocol }),
  };
}

function addressOf(service: Service, pod: Pod): Address {
  const { namespace = "", name = "", uid = "" } = pod.metadata ?? {};
  const { nodeName, hostname = "", subdomain } = pod.spec ?? {};
  return {
    ip: podAddress(pod, service.spec?.ipFamilies?.[0]) ?? "",
    ...(hostname !== "" && subdomain === service.metadata?.name ? { hostname } : {}),
    ...(nodeName === undefined ? {} : { nodeName }),
    targetRef: { kind: "Pod", namespace, name, uid },
  };
}

function textOf(endpoints: Endpoints): string {
  const { labels, annotations } = endpoints.metadata ?? {};
  return stableJson([endpoints.subsets ?? [], labels ?? {}, annotations ?? {}]);
}
