// What NetworkPolicies allow, resolved to addresses and port numbers of one IP family.
import {
  formatIp,
  ipFamily,
  labelSelectorMatcher,
  parseIpRange,
  type IpFamily,
  type LabelMatcher,
  type LabelSelector,
  type Namespace,
  type NetworkPolicy,
  type NetworkPolicyPeer,
  type NetworkPolicyPort,
  type Pod,
} from "@triarch/apimachinery";
import type { Budget } from "./budget.ts";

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

/** The directions in which the policy isolates the pods that it selects. */
export function directionsOf({ spec }: NetworkPolicy): Direction[] {
  const types = spec === undefined ? [] : (spec.policyTypes ?? ["Ingress"]);
  return (["Ingress", "Egress"] as const).filter((direction) => types.includes(direction));
}

export function grantsOf({ spec }: NetworkPolicy, direction: Direction): Grant[] {
  return direction === "Ingress"
    ? (spec?.ingress ?? []).map(({ from = [], ports = [] }) => ({ peers: from, ports }))
    : (spec?.egress ?? []).map(({ to = [], ports = [] }) => ({ peers: to, ports }));
}

/** The addresses of a peer in a policy of `namespace`. */
export function addressesOf(
  state: PolicyState,
  namespace: string,
  peer: NetworkPolicyPeer,
  budget: Budget,
): AddressSet {
  if (peer.ipBlock === undefined) {
    return {
      cidrs: podsOf(state, namespace, peer, budget)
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

/** The pods that a peer's selectors match. @throws PolicyError, SelectorError */
export function podsOf(state: PolicyState, namespace: string, peer: NetworkPolicyPeer, budget: Budget): Pod[] {
  const { namespaceSelector, podSelector = {} } = peer;
  const select = <T extends Pod | Namespace>(objects: readonly T[], matcher: LabelMatcher, steps: number): T[] => {
    budget.spendSteps(1 + objects.length * steps);
    return objects.filter(({ metadata }) => matcher.matches(metadata?.labels));
  };
  const namespaces =
    namespaceSelector && select(state.namespaces, labelSelectorMatcher(namespaceSelector), stepsOf(namespaceSelector));
  const [podMatcher, podSteps] = [labelSelectorMatcher(podSelector), stepsOf(podSelector)];
  return (namespaces?.map(({ metadata }) => metadata?.name ?? "") ?? [namespace])
    .flatMap((name) => select(state.podsIn(name), podMatcher, podSteps))
    .filter(usesPodNetwork);
}

export function stepsOf({ matchLabels = {}, matchExpressions = [] }: LabelSelector): number {
  const expressionSteps = matchExpressions.reduce((sum, { values = [] }) => sum + 1 + values.length, 0);
  return Math.max(1, Object.keys(matchLabels).length + expressionSteps);
}

/** A finished pod still reports its address, which may already belong to another pod. */
export function usesPodNetwork({ spec, status }: Pod): boolean {
  return spec?.hostNetwork !== true && status?.phase !== "Succeeded" && status?.phase !== "Failed";
}

export function podIp({ status }: Pod, family: IpFamily): string | undefined {
  return (status?.podIPs?.map(({ ip }) => ip) ?? [status?.podIP ?? ""]).find((ip) => ipFamily(ip) === family);
}

export function namedPorts({ spec }: Pod): { name: string; protocol: string; number: number }[] {
  return [...(spec?.containers ?? []), ...(spec?.initContainers ?? [])]
    .flatMap((container) => container.ports ?? [])
    .flatMap(({ name, protocol = "TCP", containerPort }) => (name ? [{ name, protocol, number: containerPort }] : []));
}

export function hasValidIp(pod: Pod): boolean {
  return (podIp(pod, "IPv4") ?? podIp(pod, "IPv6")) !== undefined;
}
