// A Service's endpoints without those on lost nodes. Pure.
import type { EndpointSlice, Service } from "@triarch/apimachinery";

type Endpoint = NonNullable<EndpointSlice["endpoints"]>[number];

/** The last ready endpoints of an address family and port stay, and so do those of a Service that publishes unready ones. */
export function withoutLostNodes(
  service: Service | undefined,
  slices: readonly EndpointSlice[],
  lostNodes: ReadonlySet<string>,
): readonly EndpointSlice[] {
  if (lostNodes.size === 0 || service?.spec?.publishNotReadyAddresses === true) return slices;
  const isReachable = ({ nodeName = "" }: Endpoint): boolean => !lostNodes.has(nodeName);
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
