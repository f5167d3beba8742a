// Bounds on what policies cost a node. A policy that exceeds one still isolates its pods, and allows nothing.

export interface PolicyLimits {
  /** Rules for the policies of one namespace, and of all namespaces together. */
  readonly namespaceRulesMax: number;
  readonly nodeRulesMax: number;
  /** Steps of planning, such as comparing a pod with a selector's requirement, per policy and per namespace. */
  readonly policyStepsMax: number;
  readonly namespaceStepsMax: number;
}

export const defaultLimits: PolicyLimits = {
  namespaceRulesMax: 50_000,
  nodeRulesMax: 200_000,
  policyStepsMax: 2_000_000,
  namespaceStepsMax: 10_000_000,
};

/** A policy cannot be programmed. The code is the reason of its event. */
export class PolicyError extends Error {
  override readonly name = "PolicyError";
  readonly code: "InvalidObject" | "TooManyRules";

  constructor(code: PolicyError["code"], message: string) {
    super(message);
    this.code = code;
  }
}

/** What one policy has used, and may use. */
export class Budget {
  rules = 0;
  steps = 0;
  readonly #left: { readonly rules: number; readonly steps: number };

  constructor(left: { readonly rules: number; readonly steps: number }) {
    this.#left = left;
  }

  /** @throws PolicyError */
  spendRules(count: number): void {
    this.rules += count;
    if (this.rules > this.#left.rules) {
      const cause = `it needs more than the ${this.#left.rules} rules that its namespace has left on this node`;
      throw new PolicyError("TooManyRules", `${cause}; use fewer or wider peers and ports`);
    }
    this.spendSteps(count);
  }

  /** @throws PolicyError */
  spendSteps(count: number): void {
    this.steps += count;
    if (this.steps <= this.#left.steps) return;
    throw new PolicyError("TooManyRules", "its selectors take too long to evaluate; use fewer or simpler selectors");
  }
}
