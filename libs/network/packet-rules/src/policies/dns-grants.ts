// Whether an egress rule allows cluster DNS. The node serves it, but policies are written for CoreDNS, so a rule counts if
// it would reach a pod of kube-system with CoreDNS's label.
import {
  containsAddress,
  labelSelectorMatcher,
  type LabelSelector,
  type NetworkPolicyPeer,
  type NetworkPolicyPort,
} from "@triarch/apimachinery";
import type { Budget } from "./budget.ts";
import { addressesOf, stepsOf, type Grant, type PolicyState } from "./grants.ts";

const dnsNamespace = "kube-system";
const dnsLabels = { "k8s-app": "kube-dns" };

export interface DnsScope {
  readonly state: PolicyState;
  /** The policy's. */
  readonly namespace: string;
  /** The DNS addresses, and one of the pod network, where CoreDNS would be. */
  readonly dnsAddresses: readonly string[];
  readonly budget: Budget;
}

/** @throws PolicyError, SelectorError */
export function allowsDns({ peers, ports }: Grant, scope: DnsScope): boolean {
  const coversPort = ports.length === 0 || ports.some(isDnsPort);
  return coversPort && (peers.length === 0 || peers.some((peer) => coversServer(peer, scope)));
}

function isDnsPort({ protocol, port = 53, endPort }: NetworkPolicyPort): boolean {
  return protocol === "UDP" && (typeof port === "string" ? port === "dns" : port <= 53 && (endPort ?? port) >= 53);
}

function coversServer(peer: NetworkPolicyPeer, { state, namespace, dnsAddresses, budget }: DnsScope): boolean {
  if (peer.ipBlock !== undefined) {
    const { cidrs, except } = addressesOf(state, namespace, peer, budget);
    const isIn = (ranges: readonly string[], ip: string): boolean => ranges.some((cidr) => containsAddress(cidr, ip));
    return dnsAddresses.some((ip) => isIn(cidrs, ip) && !isIn(except, ip));
  }
  const matches = (selector: LabelSelector, labels: Readonly<Record<string, string>> | undefined): boolean => {
    budget.spendSteps(stepsOf(selector));
    return labelSelectorMatcher(selector).matches(labels);
  };
  const { namespaceSelector, podSelector = {} } = peer;
  if (!matches(podSelector, dnsLabels)) return false;
  if (namespaceSelector === undefined) return namespace === dnsNamespace;
  budget.spendSteps(state.namespaces.length);
  const system = state.namespaces.find(({ metadata }) => metadata?.name === dnsNamespace);
  return matches(namespaceSelector, system?.metadata?.labels);
}
