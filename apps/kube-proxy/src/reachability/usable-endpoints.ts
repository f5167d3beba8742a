// A Service's endpoints without those that this host cannot reach. Pure.
import type { EndpointSlice, Service } from "@triarch/apimachinery";
import { containsAddress } from "@triarch/packet-rules";

type Endpoint = NonNullable<EndpointSlice["endpoints"]>[number];

export function withoutLostNodes(
  service: Service | undefined,
  slices: readonly EndpointSlice[],
  lostNodes: ReadonlySet<string>,
): readonly EndpointSlice[] {
  return lostNodes.size === 0
    ? slices
    : onlyReachable(service, slices, ({ nodeName = "" }) => !lostNodes.has(nodeName));
}

/** @param ranges pod ranges by node. That node's endpoints in the host's network, or in another family, stay. */
export function withoutBrokenRanges(
  service: Service | undefined,
  slices: readonly EndpointSlice[],
  ranges: ReadonlyMap<string, string>,
): readonly EndpointSlice[] {
  if (ranges.size === 0) return slices;
  return onlyReachable(service, slices, ({ nodeName = "", addresses }) => {
    const range = ranges.get(nodeName);
    return range === undefined || !containsAddress(range, addresses?.[0] ?? "");
  });
}

/**
 * Removes unreachable endpoints, with two exceptions:
 * - A slice stays whole if one of its ports would have no ready endpoint left in its address family. The probes may be
 *   wrong, and without an endpoint every connection is certain to fail.
 * - A Service with `publishNotReadyAddresses` keeps all, because its owner wants traffic sent whatever their health.
 */
function onlyReachable(
  service: Service | undefined,
  slices: readonly EndpointSlice[],
  isReachable: (endpoint: Endpoint) => boolean,
): readonly EndpointSlice[] {
  if (service?.spec?.publishNotReadyAddresses === true) return slices;
  const portsOf = ({ addressType, ports }: EndpointSlice): string[] =>
    (ports?.length ? ports : [{ name: "" }]).map(({ name = "" }) => `${addressType} ${name}`);
  const served = new Set(
    slices
      .filter(({ endpoints }) =>
        endpoints?.some((endpoint) => isReachable(endpoint) && endpoint.conditions?.ready !== false),
      )
      .flatMap(portsOf),
  );
  return slices.map((slice) =>
    portsOf(slice).every((port) => served.has(port))
      ? { ...slice, endpoints: (slice.endpoints ?? []).filter(isReachable) }
      : slice,
  );
}
