// NetworkPolicies to filter rules for the pods of one node. The first packet of a connection passes the egress chain of
// its source and the ingress chain of its destination. Each clears a mark bit, lets the pod's policies set it, and drops
// the packet if none did. Nothing is accepted here, so other firewall rules still apply.
//
// Policies only ever add permissions, so one that cannot be programmed fails closed by being left out of those chains.
import { isPort, type ObjectReference, type Pod } from "@triarch/apimachinery";
import { defaultLimits, PolicyError, type PolicyLimits } from "./budget.ts";
import { Dispatch } from "./dispatch.ts";
import { hasValidIp, namedPorts, usesPodNetwork, type PolicyState } from "./grants.ts";
import { planNamespace, type NamespacePlan, type PlannedPolicy } from "./plan-namespace.ts";
import type { Chains } from "./policy-chains.ts";

/** The prefix of all chains of a plan but `policyChain`. */
export const policyChainPrefix = "TRIARCH-NP-";

export interface PolicyNode {
  readonly pods: readonly Pod[];
  /** The node's pod range and DNS addresses in the planned family. */
  readonly podCidr: string | undefined;
  readonly dnsIps: readonly string[];
  /** A collision-resistant hash of at least 16 word characters, for chain names. */
  readonly digest: (text: string) => string;
  readonly limits?: PolicyLimits;
}

export interface PolicyRules {
  readonly chains: readonly string[];
  readonly rules: readonly string[];
}

export interface PolicyProblem {
  readonly object: ObjectReference;
  readonly reason: PolicyError["code"];
  readonly message: string;
}

/** All rules, and the same rules in parts. If a policy's chains are left empty, it isolates and allows nothing. */
export interface PolicyPlan extends PolicyRules {
  readonly shared: PolicyRules;
  readonly policies: readonly (PolicyRules & { readonly object: ObjectReference })[];
  readonly problems: readonly PolicyProblem[];
}

/** Pure. The plan is empty if no pod of the node is isolated. */
export function planPolicies(state: PolicyState, node: PolicyNode): PolicyPlan {
  const { limits = defaultLimits } = node;
  const chainName = (key: readonly unknown[]): string =>
    policyChainPrefix + node.digest(JSON.stringify(key)).slice(0, 16);
  const pods = node.pods.filter(usesPodNetwork);
  const byNamespace = Map.groupBy(pods, (pod) => pod.metadata?.namespace ?? "");
  const dnsAddresses = [...node.dnsIps, ...(node.podCidr?.split("/", 1) ?? [])];
  const namespaces = [...byNamespace.keys()]
    .sort()
    .map((namespace) =>
      planNamespace({ state, namespace, pods: byNamespace.get(namespace) ?? [], dnsAddresses, limits, chainName }),
    );
  const admitted = withinNodeLimit(namespaces, limits.nodeRulesMax);
  const planned = admitted.flatMap(({ policies }) => policies);
  const dispatch = new Dispatch({ state, node, pods, planned, chainName });
  const shared = rulesOf(new Map([...dispatch.chains, ...admitted.flatMap(({ addressChains }) => [...addressChains])]));
  const policies = planned.flatMap(({ object, outcome }) =>
    outcome.kind === "programmed" ? [{ object, ...rulesOf(outcome.chains) }] : [],
  );
  return {
    chains: [shared, ...policies].flatMap(({ chains }) => chains),
    rules: [shared, ...policies].flatMap(({ rules }) => rules),
    shared,
    policies,
    problems: [...planned.flatMap(policyProblem), ...pods.flatMap(podProblem)],
  };
}

/** The namespaces that need the fewest rules are served first, so that a large one cannot displace them. */
function withinNodeLimit(namespaces: readonly NamespacePlan[], rulesMax: number): NamespacePlan[] {
  const cause = `the node's policies need more than ${rulesMax} rules, and this namespace is among the largest`;
  const outcome = { kind: "failed", error: new PolicyError("TooManyRules", cause) } as const;
  const excluded = new Set<NamespacePlan>();
  let total = 0;
  for (const plan of namespaces.toSorted((left, right) => left.ruleCount - right.ruleCount)) {
    total += plan.ruleCount;
    if (total > rulesMax) excluded.add(plan);
  }
  return namespaces.map((plan) => {
    if (!excluded.has(plan)) return plan;
    return {
      policies: plan.policies.map((policy) => ({ ...policy, outcome })),
      addressChains: new Map(),
      ruleCount: 0,
    };
  });
}

function rulesOf(chains: Chains): PolicyRules {
  return {
    chains: [...chains.keys()],
    rules: [...chains].flatMap(([chain, rules]) => rules.map((rule) => `-A ${chain} ${rule}`)),
  };
}

function policyProblem({ object, outcome }: PlannedPolicy): PolicyProblem[] {
  if (outcome.kind === "programmed") return [];
  const { code: reason, message } = outcome.error;
  return [{ object, reason, message: `The policy isolates its pods but allows no traffic: ${message}` }];
}

function podProblem(pod: Pod): PolicyProblem[] {
  const { namespace = "", name = "", uid = "" } = pod.metadata ?? {};
  const problem = (cause: string): PolicyProblem[] => [
    { object: { apiVersion: "v1", kind: "Pod", namespace, name, uid }, reason: "InvalidObject", message: cause },
  ];
  if (pod.status?.podIP !== undefined && !hasValidIp(pod)) return problem("NetworkPolicy ignores the pod's invalid IP");
  const port = namedPorts(pod).find(({ number }) => !isPort(number));
  return port === undefined ? [] : problem(`NetworkPolicy ignores the pod's invalid port ${port.number}`);
}
