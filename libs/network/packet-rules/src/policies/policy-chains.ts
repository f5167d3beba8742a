// The chains of one NetworkPolicy in one direction. They set the mark on a packet that the policy allows.
//
//   policy chain:  for each rule and each of its ports:  -p tcp --dport 80 -j PEERS
//   PEERS:         for each peer of the rule:            -s 10.0.0.0/8 -j MARK,  or  -j ADDRESSES
//   ADDRESSES:     for each pod or exception of a peer:  -s 10.244.0.5 -j MARK
//
// A rule therefore needs its ports plus its peers, once for all pods. ADDRESSES chains are shared within a namespace.
import { isPort, parseIpRange, type NetworkPolicyPeer, type NetworkPolicyPort, type Pod } from "@triarch/apimachinery";
import { PolicyError, type Budget } from "./budget.ts";
import { addressesOf, namedPorts, podIp, podsOf, type Direction, type Grant, type PolicyState } from "./grants.ts";

export const markBit = "0x1000";
export const sides = { Ingress: { pod: "-d", peer: "-s" }, Egress: { pod: "-s", peer: "-d" } } as const;
const allow = `MARK --set-xmark ${markBit}/${markBit}`;

/** Rules without `-A CHAIN`, by chain. */
export type Chains = Map<string, readonly string[]>;

export interface PolicyScope {
  readonly state: PolicyState;
  readonly namespace: string;
  /** Unique in the namespace. */
  readonly name: string;
  /** The pods of this node that the policy selects. */
  readonly pods: readonly Pod[];
  /** The address chains that the namespace's earlier policies have paid for. */
  readonly known: ReadonlyMap<string, readonly string[]>;
  readonly budget: Budget;
  readonly chainName: (key: readonly unknown[]) => string;
}

export class PolicyChains {
  readonly own: Chains = new Map();
  readonly addresses: Chains = new Map();
  readonly #scope: PolicyScope;

  constructor(scope: PolicyScope) {
    this.#scope = scope;
  }

  /** @returns the policy chain. @throws PolicyError, SelectorError */
  add(direction: Direction, grants: readonly Grant[]): string {
    const { namespace, name, chainName } = this.#scope;
    const key = ["policy", direction, namespace, name];
    const rules = grants.flatMap((grant, index) => {
      const target = grant.peers.length === 0 ? allow : chainName([...key, index]);
      if (grant.peers.length > 0) this.own.set(target, this.#peerRules(grant.peers, direction));
      const matches = grant.ports.length === 0 ? [""] : this.#portMatches(grant, direction);
      this.#scope.budget.spendRules(matches.length);
      return matches.map((match) => `${match} -j ${target}`.trimStart());
    });
    this.own.set(chainName(key), rules);
    return chainName(key);
  }

  #peerRules(peers: readonly NetworkPolicyPeer[], direction: Direction): string[] {
    const { state, namespace, known, budget, chainName } = this.#scope;
    const flag = sides[direction].peer;
    const rulesOf = (peer: NetworkPolicyPeer): string[] => {
      const { cidrs, except } = addressesOf(state, namespace, peer, budget);
      budget.spendRules(cidrs.length + except.length);
      return [
        ...except.map((cidr) => `${flag} ${cidr} -j RETURN`),
        ...cidrs.map((cidr) => `${flag} ${cidr} -j ${allow}`),
      ];
    };
    return peers.flatMap((peer) => {
      const { cidr, except = [] } = peer.ipBlock ?? {};
      const invalid = [cidr ?? [], except].flat().find((range) => parseIpRange(range) === undefined);
      if (invalid !== undefined) throw invalidField("CIDR", invalid);
      if (cidr !== undefined && except.length === 0) return rulesOf(peer);
      const chain = chainName(["peer", direction, namespace, peer]);
      budget.spendRules(1);
      if (!known.has(chain) && !this.addresses.has(chain)) this.addresses.set(chain, rulesOf(peer));
      return [`-j ${chain}`];
    });
  }

  #portMatches({ peers, ports }: Grant, direction: Direction): string[] {
    const matches = new Set<string>();
    const names = new Set<string>();
    for (const port of ports) {
      const { protocol = "TCP" } = port;
      if (!["TCP", "UDP", "SCTP"].includes(protocol)) throw invalidField("protocol", protocol);
      if (typeof port.port === "string") names.add(`${port.port}/${protocol}`);
      else matches.add(portMatch(protocol, rangeOf(port)));
    }
    // A named port is resolved on the destination: the pod itself for ingress, and each peer pod for egress.
    for (const pod of names.size === 0 ? [] : this.#destinations(peers, direction)) {
      const ip = podIp(pod, this.#scope.state.family);
      const declared = namedPorts(pod);
      this.#scope.budget.spendSteps(1 + declared.length);
      for (const { name, protocol, number } of ip === undefined ? [] : declared) {
        if (names.has(`${name}/${protocol}`) && isPort(number)) matches.add(`-d ${ip} ${portMatch(protocol, number)}`);
      }
    }
    return [...matches];
  }

  #destinations(peers: readonly NetworkPolicyPeer[], direction: Direction): Iterable<Pod> {
    const { state, namespace, pods, budget } = this.#scope;
    if (direction === "Ingress") return pods;
    const isAnyPod = peers.length === 0 || peers.some((peer) => peer.ipBlock !== undefined);
    const selectors = isAnyPod ? [{ namespaceSelector: {} }] : peers;
    return new Set(selectors.flatMap((peer) => podsOf(state, namespace, peer, budget)));
  }
}

function rangeOf({ port, endPort }: NetworkPolicyPort): string | number | undefined {
  if (typeof port !== "number") return undefined;
  if (!isPort(port)) throw invalidField("port", port);
  if (endPort === undefined) return port;
  if (!isPort(endPort) || endPort < port) throw invalidField("endPort", endPort);
  return `${port}:${endPort}`;
}

function portMatch(protocol: string, range: string | number | undefined): string {
  const name = protocol.toLowerCase();
  return range === undefined ? `-p ${name}` : `-p ${name} -m ${name} --dport ${range}`;
}

function invalidField(what: string, value: string | number): PolicyError {
  return new PolicyError("InvalidObject", `${JSON.stringify(String(value).slice(0, 100))} is not a valid ${what}`);
}
