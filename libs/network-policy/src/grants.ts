// What NetworkPolicies allow, resolved to addresses and port numbers of one IP family.
import {
  formatIp,
  ipFamily,
  labelSelectorMatcher,
  parseIpRange,
  type IpFamily,
  type Namespace,
  type NetworkPolicy,
  type NetworkPolicyPeer,
  type NetworkPolicyPort,
  type Pod,
} from "@triarch/apimachinery";

export type Direction = "Ingress" | "Egress";

/** Indexed lookups into the cluster's objects. */
export interface PolicyState {
  readonly family: IpFamily;
  readonly namespaces: readonly Namespace[];
  podsIn(namespace: string): readonly Pod[];
  policiesIn(namespace: string): readonly NetworkPolicy[];
}

/** The addresses that are in one of `cidrs` and in none of `except`. */
export interface AddressSet {
  readonly cidrs: readonly string[];
  readonly except: readonly string[];
}

/** One rule of a policy. An empty list matches everything. */
export interface Grant {
  readonly peers: readonly NetworkPolicyPeer[];
  readonly ports: readonly NetworkPolicyPort[];
}

/** The rules of all policies that select the pod; undefined if none isolates it in this direction. */
export function grantsOf(state: PolicyState, pod: Pod, direction: Direction): Grant[] | undefined {
  const specs = state
    .policiesIn(pod.metadata?.namespace ?? "")
    .flatMap((policy) => policy.spec ?? [])
    .filter((spec) => (spec.policyTypes ?? ["Ingress"]).includes(direction))
    .filter((spec) => labelSelectorMatcher(spec.podSelector ?? {}).matches(pod.metadata?.labels));
  if (specs.length === 0) return undefined;
  return direction === "Ingress"
    ? specs.flatMap((spec) => spec.ingress ?? []).map(({ from = [], ports = [] }) => ({ peers: from, ports }))
    : specs.flatMap((spec) => spec.egress ?? []).map(({ to = [], ports = [] }) => ({ peers: to, ports }));
}

/** The addresses of a peer in a policy of `namespace`. */
export function addressesOf(state: PolicyState, namespace: string, peer: NetworkPolicyPeer): AddressSet {
  if (peer.ipBlock === undefined) {
    return {
      cidrs: podsOf(state, namespace, peer)
        .flatMap((pod) => podIp(pod, state.family) ?? [])
        .sort(),
      except: [],
    };
  }
  const [cidr, ...except] = [peer.ipBlock.cidr, ...(peer.ipBlock.except ?? [])].map((text) => {
    const range = parseIpRange(text);
    return range?.family === state.family ? `${formatIp(range.family, range.first)}/${range.prefixLength}` : undefined;
  });
  // A block with an unreadable exception allows nothing.
  return cidr !== undefined && except.every((range) => range !== undefined)
    ? { cidrs: [cidr], except }
    : { cidrs: [], except: [] };
}

/** The pods that a peer's selectors match. */
export function podsOf(state: PolicyState, namespace: string, peer: NetworkPolicyPeer): Pod[] {
  const namespaceMatcher = peer.namespaceSelector && labelSelectorMatcher(peer.namespaceSelector);
  const podMatcher = labelSelectorMatcher(peer.podSelector ?? {});
  const names =
    namespaceMatcher === undefined
      ? [namespace]
      : state.namespaces
          .filter(({ metadata }) => namespaceMatcher.matches(metadata?.labels))
          .map(({ metadata }) => metadata?.name ?? "");
  return names
    .flatMap((name) => state.podsIn(name))
    .filter((pod) => usesPodNetwork(pod) && podMatcher.matches(pod.metadata?.labels));
}

/** A finished pod still reports its address, which may already belong to another pod. */
export function usesPodNetwork({ spec, status }: Pod): boolean {
  return spec?.hostNetwork !== true && status?.phase !== "Succeeded" && status?.phase !== "Failed";
}

export function podIp({ status }: Pod, family: IpFamily): string | undefined {
  return (status?.podIPs?.map(({ ip }) => ip) ?? [status?.podIP ?? ""]).find((ip) => ipFamily(ip) === family);
}

/** The numbers of a named port on a pod. */
export function portNumbers({ spec }: Pod, { port, protocol = "TCP" }: NetworkPolicyPort): number[] {
  return [...(spec?.containers ?? []), ...(spec?.initContainers ?? [])]
    .flatMap((container) => container.ports ?? [])
    .filter((declared) => declared.name === port && (declared.protocol ?? "TCP") === protocol)
    .map((declared) => declared.containerPort);
}
