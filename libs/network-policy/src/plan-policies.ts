// NetworkPolicies to filter rules for the pods of one node. The first packet of a connection passes the egress chain of
// its source and the ingress chain of its destination. Each clears a mark bit, lets matching rules set it, and drops
// the packet if none did. Nothing is accepted here, so other firewall rules still apply.
import type { NetworkPolicyPeer, NetworkPolicyPort, Pod } from "@triarch/apimachinery";
import {
  addressesOf,
  grantsOf,
  podIp,
  podsOf,
  portNumbers,
  usesPodNetwork,
  type Direction,
  type Grant,
  type PolicyState,
} from "./grants.ts";

/** The chain that FORWARD and INPUT must jump to. */
export const policyChain = "TRIARCH-POLICY";
/** The prefix of all other chains of a plan. */
export const policyChainPrefix = "TRIARCH-NP-";

const bit = "0x1000";
const allow = `MARK --set-xmark ${bit}/${bit}`;
const sides = { Ingress: { pod: "-d", peer: "-s" }, Egress: { pod: "-s", peer: "-d" } } as const;

export interface PolicyNode {
  readonly pods: readonly Pod[];
  /** The node's pod range and DNS addresses in the planned family. */
  readonly podCidr: string | undefined;
  readonly dnsIps: readonly string[];
  /** A collision-resistant hash of at least 16 word characters, for chain names. */
  readonly digest: (text: string) => string;
}

export interface PolicyPlan {
  readonly chains: readonly string[];
  readonly rules: readonly string[];
}

/** Pure. The plan is empty if no pod of the node is isolated. */
export function planPolicies(state: PolicyState, node: PolicyNode): PolicyPlan {
  const builder = new ChainBuilder(state, node);
  const pods = node.pods.filter(usesPodNetwork);
  const dispatch = [...builder.dispatch(pods, "Egress"), ...builder.dispatch(pods, "Ingress")];
  if (dispatch.length === 0) return { chains: [], rules: [] };
  const neighbourDiscovery = state.family === "IPv6" ? [135, 136] : [];
  builder.chains.set(policyChain, [
    "-m conntrack --ctstate RELATED,ESTABLISHED -j RETURN",
    "-m addrtype --src-type LOCAL -j RETURN",
    ...neighbourDiscovery.map((type) => `-p ipv6-icmp -m icmp6 --icmpv6-type ${type} -j RETURN`),
    ...dispatch,
  ]);
  return {
    chains: [...builder.chains.keys()],
    rules: [...builder.chains].flatMap(([chain, rules]) => rules.map((rule) => `-A ${chain} ${rule}`)),
  };
}

class ChainBuilder {
  readonly chains = new Map<string, readonly string[]>();
  readonly #state: PolicyState;
  readonly #node: PolicyNode;

  constructor(state: PolicyState, node: PolicyNode) {
    this.#state = state;
    this.#node = node;
  }

  /** The jumps to the chains of isolated pods. */
  dispatch(pods: readonly Pod[], direction: Direction): string[] {
    const side = sides[direction];
    const jumps = pods.flatMap((pod) => {
      const grants = grantsOf(this.#state, pod, direction);
      if (grants === undefined) return [];
      const ip = podIp(pod, this.#state.family);
      if (ip === undefined) return pod.status?.podIP === undefined ? this.#holdUnknown(pods, direction) : [];
      const key = [direction, pod.metadata?.namespace, pod.metadata?.name];
      return [
        `${side.pod} ${ip} ! ${side.peer} ${ip} -j ${this.#chain(key, () => this.#podRules(pod, grants, direction))}`,
      ];
    });
    return [...new Set(jumps)];
  }

  /** An isolated pod runs before its address is published. Until then, unpublished addresses of the node are blocked. */
  #holdUnknown(pods: readonly Pod[], direction: Direction): string[] {
    const { podCidr } = this.#node;
    if (podCidr === undefined) return [];
    const flag = sides[direction].pod;
    const chain = this.#chain(["unknown", direction], () => [
      ...(direction === "Ingress" ? ["-m addrtype --dst-type LOCAL -j RETURN"] : []),
      ...pods.flatMap((pod) => podIp(pod, this.#state.family) ?? []).map((ip) => `${flag} ${ip} -j RETURN`),
      "-j DROP",
    ]);
    return [`${flag} ${podCidr} -j ${chain}`];
  }

  #podRules(pod: Pod, grants: readonly Grant[], direction: Direction): string[] {
    const namespace = pod.metadata?.namespace ?? "";
    const granted = grants.flatMap(({ peers, ports }) =>
      (peers.length === 0 ? [undefined] : peers).flatMap((peer) => {
        const jump = `-j ${peer === undefined ? allow : this.#peerChain(namespace, peer, direction)}`;
        if (ports.length === 0) return [jump];
        return ports
          .flatMap((port) => this.#portMatches(pod, port, peer, direction))
          .map((match) => `${match} ${jump}`);
      }),
    );
    // Policies name DNS by the pods of kube-system, but here the node serves it. Any rule that covers port 53 counts.
    const dnsIps = direction === "Egress" && grants.some(coversDns) ? this.#node.dnsIps : [];
    const clear = `-j MARK --set-xmark 0x0/${bit}`;
    return [
      ...dnsIps.map((ip) => `-d ${ip} -m conntrack --ctorigdstport 53 -j RETURN`),
      clear,
      ...granted,
      `-m mark ! --mark ${bit}/${bit} -j DROP`,
      clear,
    ];
  }

  /** A named port is resolved on the destination: the pod itself for ingress, and each peer pod for egress. */
  #portMatches(pod: Pod, port: NetworkPolicyPort, peer: NetworkPolicyPeer | undefined, direction: Direction): string[] {
    const protocol = (port.protocol ?? "TCP").toLowerCase();
    const match = (range: number | string): string => `-p ${protocol} -m ${protocol} --dport ${range}`;
    if (port.port === undefined) return [`-p ${protocol}`];
    if (typeof port.port === "number")
      return [match(port.endPort === undefined ? port.port : `${port.port}:${port.endPort}`)];
    if (direction === "Ingress") return portNumbers(pod, port).map(match);
    const selectors = peer === undefined || peer.ipBlock !== undefined ? { namespaceSelector: {} } : peer;
    return podsOf(this.#state, pod.metadata?.namespace ?? "", selectors).flatMap((target) => {
      const ip = podIp(target, this.#state.family);
      return ip === undefined ? [] : portNumbers(target, port).map((number) => `-d ${ip} ${match(number)}`);
    });
  }

  /** Shared by all rules with the same peer, so that a new peer pod changes one chain. */
  #peerChain(namespace: string, peer: NetworkPolicyPeer, direction: Direction): string {
    return this.#chain(["peer", direction, namespace, peer], () => {
      const { cidrs, except } = addressesOf(this.#state, namespace, peer);
      const flag = sides[direction].peer;
      return [
        ...except.map((cidr) => `${flag} ${cidr} -j RETURN`),
        ...cidrs.map((cidr) => `${flag} ${cidr} -j ${allow}`),
      ];
    });
  }

  #chain(key: readonly unknown[], rules: () => readonly string[]): string {
    const name = policyChainPrefix + this.#node.digest(JSON.stringify(key)).slice(0, 16);
    if (!this.chains.has(name)) this.chains.set(name, rules());
    return name;
  }
}

function coversDns({ ports }: Grant): boolean {
  const covers = ({ port = 53, endPort }: NetworkPolicyPort): boolean =>
    typeof port === "string" ? port === "dns" : port <= 53 && (endPort ?? port) >= 53;
  return ports.length === 0 || ports.some((port) => port.protocol === "UDP" && covers(port));
}
