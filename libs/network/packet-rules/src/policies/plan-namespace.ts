// The policies of one namespace, as far as they select pods of this node. Each is planned by itself, oldest first.
import {
  labelSelectorMatcher,
  SelectorError,
  type NetworkPolicy,
  type ObjectReference,
  type Pod,
} from "@triarch/apimachinery";
import { Budget, PolicyError, type PolicyLimits } from "./budget.ts";
import { allowsDns, type DnsScope } from "./dns-grants.ts";
import { directionsOf, grantsOf, type Direction, type PolicyState } from "./grants.ts";
import { PolicyChains, type Chains } from "./policy-chains.ts";

export interface PlannedPolicy {
  readonly object: ObjectReference;
  readonly pods: readonly Pod[];
  readonly directions: readonly Direction[];
  readonly outcome: Programmed | { readonly kind: "failed"; readonly error: PolicyError };
}

interface Programmed {
  readonly kind: "programmed";
  readonly entries: ReadonlyMap<Direction, string>;
  readonly chains: Chains;
  readonly allowsDns: boolean;
}

export interface NamespacePlan {
  readonly policies: readonly PlannedPolicy[];
  readonly addressChains: Chains;
  /** Includes a jump from each selected pod. */
  readonly ruleCount: number;
}

export interface NamespaceInput {
  readonly state: PolicyState;
  readonly namespace: string;
  /** This node's pods in the namespace. */
  readonly pods: readonly Pod[];
  readonly dnsAddresses: DnsScope["dnsAddresses"];
  readonly limits: PolicyLimits;
  readonly chainName: (key: readonly unknown[]) => string;
}

export function planNamespace(input: NamespaceInput): NamespacePlan {
  const { state, namespace, limits } = input;
  const addressChains: Chains = new Map();
  const policies: PlannedPolicy[] = [];
  let rulesLeft = limits.namespaceRulesMax;
  let stepsLeft = limits.namespaceStepsMax;
  for (const [index, policy] of state.policiesIn(namespace).toSorted(byAge).entries()) {
    const { name = String(index), uid = "" } = policy.metadata ?? {};
    const directions = directionsOf(policy);
    const budget = new Budget({ rules: rulesLeft, steps: Math.min(stepsLeft, limits.policyStepsMax) });
    // A policy whose selector is unreadable isolates every pod.
    let { pods } = input;
    let outcome: PlannedPolicy["outcome"];
    try {
      const matcher = labelSelectorMatcher(policy.spec?.podSelector ?? {});
      pods = pods.filter((pod) => matcher.matches(pod.metadata?.labels));
      if (pods.length === 0) continue;
      const builder = new PolicyChains({ ...input, name, pods, budget, known: addressChains });
      outcome = program(builder, policy, { ...input, budget });
      budget.spendRules(pods.length * outcome.entries.size);
      for (const [chain, rules] of builder.addresses) addressChains.set(chain, rules);
      rulesLeft -= budget.rules;
    } catch (error) {
      outcome = { kind: "failed", error: asPolicyError(error) };
    }
    stepsLeft -= Math.min(budget.steps, limits.policyStepsMax);
    const object = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", namespace, name, uid };
    policies.push({ object, pods, directions, outcome });
  }
  return { policies, addressChains, ruleCount: limits.namespaceRulesMax - rulesLeft };
}

function program(builder: PolicyChains, policy: NetworkPolicy, scope: DnsScope): Programmed {
  const entries = new Map<Direction, string>();
  for (const direction of directionsOf(policy)) {
    const grants = grantsOf(policy, direction);
    if (grants.length > 0) entries.set(direction, builder.add(direction, grants));
  }
  const hasDns = entries.has("Egress") && grantsOf(policy, "Egress").some((grant) => allowsDns(grant, scope));
  return { kind: "programmed", entries, chains: builder.own, allowsDns: hasDns };
}

function asPolicyError(error: unknown): PolicyError {
  if (error instanceof PolicyError) return error;
  if (error instanceof SelectorError) return new PolicyError("InvalidObject", error.message);
  throw error;
}

function byAge(left: NetworkPolicy, right: NetworkPolicy): number {
  const keyOf = ({ metadata }: NetworkPolicy): string => `${metadata?.creationTimestamp} ${metadata?.name}`;
  return Number(keyOf(left) > keyOf(right)) - Number(keyOf(left) < keyOf(right));
}
