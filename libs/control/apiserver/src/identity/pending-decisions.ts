// Lets code that authorizes synchronously, such as a CEL expression, use decisions that take time.
import type { Authorizer, RequestAttributes, UserInfo } from "@triarch/auth";

/** Further checks of one evaluation are denied. */
const reviewsPerCheckMax = 256;

export type Checks = Pick<Authorizer, "allows">;

class DecisionPending extends Error {
  readonly settled: Promise<unknown>;

  constructor(settled: Promise<unknown>) {
    super("a decision is not known yet");
    this.settled = settled;
  }
}

/** `work` is interrupted and run again once a decision is known, so it must have no effect before its last check. */
export async function withPendingDecisions<T>(
  decide: (user: UserInfo, attributes: RequestAttributes) => boolean | Promise<boolean>,
  work: (checks: Checks) => T | Promise<T>,
): Promise<T> {
  const known = new Map<string, boolean>();
  const allows = (user: UserInfo, attributes: RequestAttributes): boolean => {
    const key = JSON.stringify([user, attributes]);
    if (known.has(key) || known.size >= reviewsPerCheckMax) return known.get(key) ?? false;
    const decision = decide(user, attributes);
    if (!(decision instanceof Promise)) return decision;
    throw new DecisionPending(decision.then((isAllowed) => known.set(key, isAllowed)));
  };
  for (;;) {
    try {
      return await work({ allows });
    } catch (error) {
      if (!(error instanceof DecisionPending)) throw error;
      await error.settled;
    }
  }
}

/** What policies and webhooks' conditions need of an authorizer. */
export interface CheckSource {
  withAuthorizer<T>(work: (checks: Checks) => T | Promise<T>): Promise<T>;
}
