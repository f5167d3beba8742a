// EndpointSlices of a Service with a selector: which slices to write and to remove, changing as few as possible.
import { isReady, type EndpointSlice, labelMapMatcher, type Node, type Pod, type Service } from "@triarch/apimachinery";
import { controllerOf, isBeingDeleted, isTerminating, stableJson } from "./objects.ts";
import { portResolver, type TargetPort } from "./target-ports.ts";

/** Endpoints per slice. */
const endpointsPerSliceMax = 100;
export const managedByValue = "endpointslice-controller.k8s.io";
export const serviceNameLabel = "kubernetes.io/service-name";
export const managedByLabel = "endpointslice.kubernetes.io/managed-by";
const headlessLabel = "service.kubernetes.io/headless";
const zoneLabel = "topology.kubernetes.io/zone";

type NodeLookup = Pick<ReadonlyMap<string, Node>, "get">;
type Endpoint = NonNullable<EndpointSlice["endpoints"]>[number];
type SlicePort = NonNullable<EndpointSlice["ports"]>[number];

export interface EndpointSlicePlan {
  readonly create: readonly EndpointSlice[];
  readonly update: readonly EndpointSlice[];
  readonly remove: readonly EndpointSlice[];
}

/**
 * @param pods pods of the Service's namespace
 * @param slices its present slices that we manage
 */
export function planEndpointSlices(
  service: Service,
  pods: readonly Pod[],
  nodes: NodeLookup,
  slices: readonly EndpointSlice[],
): EndpointSlicePlan {
  const selector = service.spec?.selector ?? {};
  if (isBeingDeleted(service) || Object.keys(selector).length === 0 || service.spec?.type === "ExternalName") {
    return { create: [], update: [], remove: [] };
  }
  const matcher = labelMapMatcher(selector);
  const selected = pods.filter((pod) => matcher.matches(pod.metadata?.labels) && isIncluded(pod));
  const families = service.spec?.ipFamilies ?? ["IPv4"];
  const plans = families.map((family) =>
    planFamily(
      service,
      family,
      selected,
      nodes,
      slices.filter((slice) => slice.addressType === family),
    ),
  );
  return {
    create: plans.flatMap((plan) => plan.create),
    update: plans.flatMap((plan) => plan.update),
    remove: [
      ...plans.flatMap((plan) => plan.remove),
      ...slices.filter((slice) => !families.includes(slice.addressType)),
    ],
  };
}

/** The pod's address in an IP family. */
export function podAddress({ status }: Pod, family = "IPv4"): string | undefined {
  const ips = [status?.podIP ?? "", ...(status?.podIPs ?? []).map(({ ip }) => ip)];
  return ips.find((ip) => ip !== "" && ip.includes(":") === (family === "IPv6"));
}

function planFamily(
  service: Service,
  family: string,
  pods: readonly Pod[],
  nodes: NodeLookup,
  slices: readonly EndpointSlice[],
): EndpointSlicePlan {
  // Pods whose containers name their ports differently need slices of their own.
  const groups = new Map<string, { readonly ports: readonly SlicePort[]; readonly endpoints: Endpoint[] }>();
  const portsOf = portResolver(service, (resolved) => {
    const ports = resolved.map(slicePort);
    return { ports, key: stableJson(ports) };
  });
  for (const pod of pods) {
    const ip = podAddress(pod, family);
    if (ip === undefined) continue;
    const { ports, key } = portsOf(pod);
    const group = groups.get(key) ?? { ports, endpoints: [] };
    groups.set(key, group);
    group.endpoints.push(withHints(service, endpointOf(service, pod, ip, nodes)));
  }
  // A Service without endpoints keeps one empty slice, which shows consumers that it has been reconciled.
  if (groups.size === 0) groups.set(stableJson([]), { ports: [], endpoints: [] });

  const labels = sliceLabels(service);
  const create: EndpointSlice[] = [];
  const update: EndpointSlice[] = [];
  const kept = new Set<EndpointSlice>();
  const byPorts = Map.groupBy(slices, (slice) => stableJson(slice.ports ?? []));
  for (const [key, group] of groups) {
    const present = byPorts.get(key) ?? [];
    const usable = present.length > 0 || groups.size > 1 ? present : slices.slice(0, 1);
    for (const { slice, endpoints } of spread(group.endpoints, usable)) {
      if (slice === undefined) {
        create.push(newSlice(service, family, labels, group.ports, endpoints));
        continue;
      }
      kept.add(slice);
      const next = {
        ...slice,
        endpoints,
        ports: group.ports,
        metadata: { ...slice.metadata, labels },
      };
      if (sliceText(next) !== sliceText(slice)) update.push(next);
    }
  }
  return { create, update, remove: slices.filter((slice) => !kept.has(slice)) };
}

/** Existing endpoints stay in their slices. New ones fill free capacity first, and then new slices. */
function spread(
  endpoints: readonly Endpoint[],
  slices: readonly EndpointSlice[],
): readonly { readonly slice: EndpointSlice | undefined; readonly endpoints: readonly Endpoint[] }[] {
  const waiting = new Map(endpoints.map((endpoint) => [endpointKey(endpoint), endpoint]));
  const filled = slices.map((slice) => {
    const mine: Endpoint[] = [];
    for (const old of slice.endpoints ?? []) {
      const now = waiting.get(endpointKey(old));
      if (now === undefined || mine.length >= endpointsPerSliceMax) continue;
      waiting.delete(endpointKey(old));
      mine.push(now);
    }
    return { slice, endpoints: mine };
  });
  const rest = [...waiting.values()];
  for (const item of filled) item.endpoints.push(...rest.splice(0, endpointsPerSliceMax - item.endpoints.length));
  const result: { slice: EndpointSlice | undefined; endpoints: readonly Endpoint[] }[] = filled.filter(
    (candidate, i) => candidate.endpoints.length > 0 || i === 0,
  );
  while (rest.length > 0) result.push({ slice: undefined, endpoints: rest.splice(0, endpointsPerSliceMax) });
  if (result.length === 0) result.push({ slice: undefined, endpoints: [] });
  return result;
}

function endpointKey(endpoint: Endpoint): string {
  return `${endpoint.targetRef?.uid ?? endpoint.targetRef?.name ?? ""}/${endpoint.addresses[0] ?? ""}`;
}

/** A pod counts once it has an address, until it has ended. */
function isIncluded(pod: Pod): boolean {
  const ended = pod.status?.phase === "Succeeded" || pod.status?.phase === "Failed";
  return !ended && (pod.status?.podIP ?? "") !== "";
}

function endpointOf(service: Service, pod: Pod, ip: string, nodes: NodeLookup): Endpoint {
  const serving = isReady(pod);
  const terminating = isTerminating(pod);
  const published = service.spec?.publishNotReadyAddresses === true;
  const nodeName = pod.spec?.nodeName;
  const zone = nodes.get(nodeName ?? "")?.metadata?.labels?.[zoneLabel];
  const { namespace, name, uid } = pod.metadata ?? {};
  const hostname = pod.spec?.hostname;
  const named = hostname !== undefined && hostname !== "" && pod.spec?.subdomain === service.metadata?.name;
  return {
    addresses: [ip],
    conditions: { ready: published || (serving && !terminating), serving, terminating },
    ...(named ? { hostname } : {}),
    ...(nodeName === undefined ? {} : { nodeName }),
    targetRef: {
      kind: "Pod",
      ...(namespace === undefined ? {} : { namespace }),
      ...(name === undefined ? {} : { name }),
      ...(uid === undefined ? {} : { uid }),
    },
    ...(zone === undefined ? {} : { zone }),
  };
}

/** Implements `spec.trafficDistribution`: a ready endpoint is hinted for its zone, and for its node if requested. */
function withHints(service: Service, endpoint: Endpoint): Endpoint {
  const distribution = service.spec?.trafficDistribution;
  if (distribution === undefined || endpoint.conditions?.ready !== true) return endpoint;
  const { zone, nodeName } = endpoint;
  const hints = {
    ...(zone === undefined ? {} : { forZones: [{ name: zone }] }),
    ...(distribution === "PreferSameNode" && nodeName !== undefined ? { forNodes: [{ name: nodeName }] } : {}),
  };
  return Object.keys(hints).length === 0 ? endpoint : { ...endpoint, hints };
}

function slicePort({ port: { name = "", protocol = "TCP", appProtocol }, target }: TargetPort): SlicePort {
  return { name, port: target, protocol, ...(appProtocol === undefined ? {} : { appProtocol }) };
}

function sliceLabels(service: Service): Readonly<Record<string, string>> {
  const headless = service.spec?.clusterIP === "None" ? { [headlessLabel]: "" } : {};
  return {
    ...service.metadata?.labels,
    [managedByLabel]: managedByValue,
    [serviceNameLabel]: service.metadata?.name ?? "",
    ...headless,
  };
}

function newSlice(
  service: Service,
  addressType: string,
  labels: Readonly<Record<string, string>>,
  ports: readonly SlicePort[],
  endpoints: readonly Endpoint[],
): EndpointSlice {
  const { name = "", namespace = "", uid = "" } = service.metadata ?? {};
  return {
    metadata: {
      generateName: `${name}-`,
      namespace,
      labels,
      ownerReferences: [{ apiVersion: "v1", kind: "Service", name, uid, controller: true, blockOwnerDeletion: true }],
    },
    addressType,
    endpoints,
    ports,
  };
}

function sliceText(slice: EndpointSlice): string {
  return stableJson([slice.endpoints ?? [], slice.ports ?? [], slice.metadata?.labels]);
}

/** The slices of a Service that this controller manages. */
export function managedSlices(service: Service, slices: readonly EndpointSlice[]): readonly EndpointSlice[] {
  return slices.filter(
    (slice) =>
      slice.metadata?.labels?.[serviceNameLabel] === service.metadata?.name &&
      slice.metadata?.labels?.[managedByLabel] === managedByValue &&
      !isBeingDeleted(slice) &&
      (controllerOf(slice)?.uid ?? service.metadata?.uid) === service.metadata?.uid,
  );
}
