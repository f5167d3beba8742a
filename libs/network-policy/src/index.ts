export type { PolicyState } from "./grants.ts";
export { planPolicies, policyChain, policyChainPrefix } from "./plan-policies.ts";
export type { PolicyNode, PolicyPlan } from "./plan-policies.ts";
