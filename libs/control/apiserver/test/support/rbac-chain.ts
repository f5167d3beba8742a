import { createAuthorizer, type PolicyRule } from "@triarch/auth";
import { systemClock } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { AuthorizerChain } from "../../src/identity/authorizer-chain.ts";

/** A chain without webhooks, in which every user has these rules. */
export function rbacChain(rules: readonly PolicyRule[]): AuthorizerChain {
  const local = createAuthorizer({ rulesFor: () => rules });
  return new AuthorizerChain(systemPlatform, {
    local,
    componentUsers: new Set(),
    clock: systemClock,
    logger: silentLogger,
  });
}
