import type { Identity } from "@triarch/etcd-auth";
import type { Platform } from "@triarch/platform";
import type { ReplicatedAuth } from "./replicated-auth.ts";

/** Resolves tokens to identities. */
export interface TokenReader {
  /** @returns undefined if the token is invalid or expired */
  identityOf(token: string): Identity | undefined;
  /** The log index that this member must apply before it can recognize the token, if there is one. */
  neededIndex(token: string): number | undefined;
}

/**
 * The kind of token to issue.
 * - `simple`: random, issued through the log and kept in every member's memory.
 * - `jwt`: signed and stateless, verified with the public key. A JWT includes the auth revision, so any change to users
 *   or roles makes it stale.
 */
export type TokenOptions = SimpleTokenOptions | JwtOptions;

export interface SimpleTokenOptions {
  readonly kind: "simple";
  /** A token expires after it has been unused for this long. Default 5 minutes. */
  readonly ttlMs?: number;
}

export interface JwtOptions {
  readonly kind: "jwt";
  readonly algorithm: JwtAlgorithm;
  /** A public or private key in PEM. For HS256 to HS512, the shared secret. */
  readonly publicKey: string;
  /** PEM, or the shared secret for HS256 to HS512. If absent, this member verifies tokens but cannot issue them. */
  readonly privateKey?: string;
  /** Default 300. */
  readonly ttlSeconds?: number;
}

export type JwtAlgorithm = `${"RS" | "PS" | "ES" | "HS"}${256 | 384 | 512}` | "EdDSA";

const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
const tokenPrefixLength = 24;

/** The random part of a simple token, with 136 bits of entropy. The log index is appended to make it unique. */
export function tokenPrefix(platform: Platform): string {
  return Array.from({ length: tokenPrefixLength }, () => letters[platform.random.int(letters.length)]).join("");
}

export function simpleTokenReader(auth: ReplicatedAuth, indexOf: (token: string) => number | undefined): TokenReader {
  return {
    identityOf: (token) => {
      const username = auth.tokens.use(token);
      return username === undefined ? undefined : { username, authRevision: auth.store.revision };
    },
    neededIndex: indexOf,
  };
}
