// The chains that lead from a pod's address to its policies. Pods with the same policies share one.
import type { Pod } from "@triarch/apimachinery";
import { hasValidIp, podIp, type Direction, type PolicyState } from "./grants.ts";
import type { PlannedPolicy } from "./plan-namespace.ts";
import { markBit, sides, type Chains } from "./policy-chains.ts";

/** The chain that FORWARD and INPUT must jump to. */
export const policyChain = "TRIARCH-POLICY";

interface DispatchInput {
  readonly state: PolicyState;
  readonly node: { readonly podCidr: string | undefined; readonly dnsIps: readonly string[] };
  readonly pods: readonly Pod[];
  readonly planned: readonly PlannedPolicy[];
  readonly chainName: (key: readonly unknown[]) => string;
}

export class Dispatch {
  readonly chains: Chains = new Map();
  readonly #input: DispatchInput;

  constructor(input: DispatchInput) {
    this.#input = input;
    const jumps = [...this.#jumps("Egress"), ...this.#jumps("Ingress")];
    if (jumps.length === 0) return;
    const neighbourDiscovery = input.state.family === "IPv6" ? [135, 136] : [];
    this.chains.set(policyChain, [
      "-m conntrack --ctstate RELATED,ESTABLISHED -j RETURN",
      "-m addrtype --src-type LOCAL -j RETURN",
      ...neighbourDiscovery.map((type) => `-p ipv6-icmp -m icmp6 --icmpv6-type ${type} -j RETURN`),
      ...jumps,
    ]);
  }

  #jumps(direction: Direction): Set<string> {
    const { state, pods, planned } = this.#input;
    const side = sides[direction];
    const selections = planned
      .filter(({ directions }) => directions.includes(direction))
      .flatMap((policy) => policy.pods.map((pod) => ({ pod, policy })));
    const byPod = Map.groupBy(selections, ({ pod }) => pod);
    const jumps = pods.flatMap((pod) => {
      const policies = byPod.get(pod)?.map(({ policy }) => policy);
      if (policies === undefined) return [];
      const ip = podIp(pod, state.family);
      if (ip === undefined) return hasValidIp(pod) ? [] : this.#holdUnknown(direction);
      return [`${side.pod} ${ip} ! ${side.peer} ${ip} -j ${this.#podChain(policies, direction)}`];
    });
    return new Set(jumps);
  }

  /** An isolated pod runs before its address is published. Until then, unpublished addresses of the node are blocked. */
  #holdUnknown(direction: Direction): string[] {
    const { state, node, pods, chainName } = this.#input;
    if (node.podCidr === undefined) return [];
    const flag = sides[direction].pod;
    const chain = chainName(["unknown", direction]);
    this.chains.set(chain, [
      ...(direction === "Ingress" ? ["-m addrtype --dst-type LOCAL -j RETURN"] : []),
      ...pods.flatMap((pod) => podIp(pod, state.family) ?? []).map((ip) => `${flag} ${ip} -j RETURN`),
      "-j DROP",
    ]);
    return [`${flag} ${node.podCidr} -j ${chain}`];
  }

  #podChain(policies: readonly PlannedPolicy[], direction: Direction): string {
    const programmed = policies.flatMap(({ outcome }) => (outcome.kind === "programmed" ? [outcome] : []));
    const allowsDns = direction === "Egress" && programmed.some((outcome) => outcome.allowsDns);
    const clear = `-j MARK --set-xmark 0x0/${markBit}`;
    const rules = [
      ...(allowsDns ? this.#input.node.dnsIps : []).map((ip) => `-d ${ip} -m conntrack --ctorigdstport 53 -j RETURN`),
      clear,
      ...programmed.flatMap(({ entries }) => entries.get(direction) ?? []).map((chain) => `-j ${chain}`),
      `-m mark ! --mark ${markBit}/${markBit} -j DROP`,
      clear,
    ];
    const chain = this.#input.chainName(["pod", rules]);
    this.chains.set(chain, rules);
    return chain;
  }
}
