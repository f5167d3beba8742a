export type { PolicyLimits } from "./budget.ts";
export type { PolicyState } from "./grants.ts";
export { policyChain } from "./dispatch.ts";
export { planPolicies, policyChainPrefix } from "./plan-policies.ts";
export type { PolicyNode, PolicyPlan, PolicyProblem, PolicyRules } from "./plan-policies.ts";
