import type { Clock } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { AppliedWaiter } from "../server/applied-waiter.ts";
import { Jwt } from "./jwt.ts";
import { Passwords } from "./passwords.ts";
import type { ReplicatedAuth } from "./replicated-auth.ts";
import { indexOfToken } from "./simple-tokens.ts";
import { simpleTokenReader, type TokenOptions, type TokenReader } from "./tokens.ts";

/** The member-local parts of client authentication, which are not replicated through the log. */
export interface ClientAuth {
  readonly passwords: Passwords;
  readonly jwt: Jwt | undefined;
  readonly tokens: TokenReader;
  /** Waits until the entry that issued the token has been applied here. It never rejects. */
  tokenKnown(token: string): Promise<void> | undefined;
}

/** A token whose index is further ahead than this is treated as invalid, since waiting would only stall the call. */
const tokenIndexGapMax = 5_000;

/** @throws Error if the JWT keys are unusable */
export function clientAuth(
  platform: Platform,
  options: {
    readonly auth: ReplicatedAuth;
    readonly applied: AppliedWaiter;
    readonly clock: Clock;
    readonly tokens: TokenOptions;
    readonly bcryptCost?: number | undefined;
  },
): ClientAuth {
  const { auth, applied, clock } = options;
  const jwt = options.tokens.kind === "jwt" ? new Jwt(options.tokens, clock) : undefined;
  if (options.tokens.kind === "simple" && options.tokens.ttlMs !== undefined) auth.tokens.setTtl(options.tokens.ttlMs);
  const tokens = jwt ?? simpleTokenReader(auth, indexOfToken);
  return {
    passwords: new Passwords(platform, options.bcryptCost),
    jwt,
    tokens,
    tokenKnown: (token) => {
      const index = tokens.neededIndex(token) ?? 0;
      if (index <= applied.applied || index > applied.applied + tokenIndexGapMax) return undefined;
      return applied.reached(index).catch(() => undefined); // the token is then rejected as unknown
    },
  };
}
