// Mirrors manually managed Endpoints to EndpointSlices, for Services without a selector.
import type { Endpoints, EndpointSlice, Service } from "@triarch/apimachinery";
import { managedByLabel, serviceNameLabel, type EndpointSlicePlan } from "./endpoint-slices.ts";
import { isBeingDeleted, stableJson } from "./objects.ts";

/** Maximum mirrored addresses per subset. The rest are omitted. */
export const mirroredPerSubsetMax = 1_000;
/** Endpoints per slice. */
const mirroredPerSliceMax = 100;
export const mirrorManagedBy = "endpointslicemirroring-controller.k8s.io";
const skipLabel = "endpointslice.kubernetes.io/skip-mirror";
const leaderAnnotation = "control-plane.alpha.kubernetes.io/leader";
const notCopied: ReadonlySet<string> = new Set([
  "kubectl.kubernetes.io/last-applied-configuration",
  "endpoints.kubernetes.io/last-change-trigger-time",
]);
const headlessLabel = "service.kubernetes.io/headless";

type Subset = NonNullable<Endpoints["subsets"]>[number];
type Address = NonNullable<Subset["addresses"]>[number];
type Endpoint = NonNullable<EndpointSlice["endpoints"]>[number];

/** @param slices the present mirrors of these Endpoints */
export function planMirroredSlices(
  service: Service | undefined,
  endpoints: Endpoints | undefined,
  slices: readonly EndpointSlice[],
): EndpointSlicePlan {
  if (service === undefined || endpoints === undefined || !isMirrored(service, endpoints)) {
    return { create: [], update: [], remove: slices };
  }
  const wanted = mirrorsOf(endpoints);
  const create: EndpointSlice[] = [];
  const update: EndpointSlice[] = [];
  const free = new Set(slices.filter((slice) => !isBeingDeleted(slice)));
  const [withPorts, withType] = [firstFree(free, groupKey), firstFree(free, ({ addressType }) => addressType)];
  for (const want of wanted) {
    const chosen = withPorts(want) ?? withType(want);
    if (chosen === undefined) {
      create.push(want);
      continue;
    }
    free.delete(chosen);
    const { generateName: _, ...metadata } = want.metadata ?? {};
    const next = { ...want, metadata: { ...chosen.metadata, ...metadata } };
    if (textOf(next) !== textOf(chosen)) update.push(next);
  }
  return { create, update, remove: [...free] };
}

/** Returns a lookup of the first slice that has the key of a wanted one, and is still in `free`. */
function firstFree(
  free: ReadonlySet<EndpointSlice>,
  keyOf: (slice: EndpointSlice) => string,
): (wanted: EndpointSlice) => EndpointSlice | undefined {
  const stacks = Map.groupBy([...free].reverse(), keyOf);
  return (wanted) => {
    const stack = stacks.get(keyOf(wanted)) ?? [];
    let first = stack.pop();
    while (first !== undefined && !free.has(first)) first = stack.pop();
    return first;
  };
}

function groupKey({ addressType, ports }: EndpointSlice): string {
  return stableJson([addressType, ports ?? []]);
}

/** Slices that mirror the Endpoints of this name. */
export function mirroredSlices(name: string, slices: readonly EndpointSlice[]): readonly EndpointSlice[] {
  return slices.filter(
    (slice) =>
      slice.metadata?.labels?.[serviceNameLabel] === name && slice.metadata.labels[managedByLabel] === mirrorManagedBy,
  );
}

function isMirrored(service: Service, endpoints: Endpoints): boolean {
  const { labels = {}, annotations = {} } = endpoints.metadata ?? {};
  return (
    Object.keys(service.spec?.selector ?? {}).length === 0 &&
    labels[skipLabel] !== "true" &&
    annotations[leaderAnnotation] === undefined &&
    !isBeingDeleted(endpoints)
  );
}

function mirrorsOf(endpoints: Endpoints): readonly EndpointSlice[] {
  const groups = new Map<string, { readonly slice: EndpointSlice; readonly endpoints: Endpoint[] }>();
  const empty = emptySlice(endpoints);
  for (const subset of endpoints.subsets ?? []) {
    const ports = (subset.ports ?? []).map(({ name = "", port, protocol = "TCP", appProtocol }) => ({
      name,
      port,
      protocol,
      ...(appProtocol === undefined ? {} : { appProtocol }),
    }));
    const all = [
      ...(subset.addresses ?? []).map((address) => ({ address, ready: true })),
      ...(subset.notReadyAddresses ?? []).map((address) => ({ address, ready: false })),
    ];
    const byType = Map.groupBy(all.slice(0, mirroredPerSubsetMax), ({ address }) =>
      address.ip.includes(":") ? "IPv6" : "IPv4",
    );
    for (const [addressType, members] of byType) {
      const slice = { ...empty, addressType, ports };
      const key = groupKey(slice);
      const group = groups.get(key) ?? { slice, endpoints: [] };
      groups.set(key, group);
      for (const { address, ready } of members) group.endpoints.push(endpointOf(address, ready));
    }
  }
  return [...groups.values()].flatMap(({ slice, endpoints: members }) =>
    Array.from({ length: Math.ceil(members.length / mirroredPerSliceMax) }, (_, i) => ({
      ...slice,
      endpoints: members.slice(i * mirroredPerSliceMax, (i + 1) * mirroredPerSliceMax),
    })),
  );
}

function endpointOf(address: Address, ready: boolean): Endpoint {
  const { ip, hostname, nodeName, targetRef } = address;
  return {
    addresses: [ip],
    conditions: { ready },
    ...(hostname === undefined || hostname === "" ? {} : { hostname }),
    ...(nodeName === undefined ? {} : { nodeName }),
    ...(targetRef === undefined ? {} : { targetRef }),
  };
}

function emptySlice(endpoints: Endpoints): EndpointSlice {
  const { name = "", namespace = "", uid = "", labels = {}, annotations = {} } = endpoints.metadata ?? {};
  const { [headlessLabel]: _, ...copied } = labels;
  const owner = { apiVersion: "v1", kind: "Endpoints", name, uid, controller: true, blockOwnerDeletion: true };
  return {
    metadata: {
      generateName: `${name}-`,
      namespace,
      labels: { ...copied, [managedByLabel]: mirrorManagedBy, [serviceNameLabel]: name },
      annotations: Object.fromEntries(Object.entries(annotations).filter(([key]) => !notCopied.has(key))),
      ownerReferences: [owner],
    },
    addressType: "IPv4",
    endpoints: [],
  };
}

function textOf(slice: EndpointSlice): string {
  const { labels, annotations, ownerReferences } = slice.metadata ?? {};
  return stableJson([slice.endpoints ?? [], slice.ports ?? [], labels, annotations ?? {}, ownerReferences ?? []]);
}
