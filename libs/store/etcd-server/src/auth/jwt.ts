// Signed tokens of the etcd port, with etcd's claims: `username`, `revision` and `exp`.
// fast-jwt is used because every request is authenticated synchronously.
import { createPrivateKey, createPublicKey } from "node:crypto";
import { createSigner, createVerifier } from "fast-jwt";
import type { Clock } from "@triarch/base";
import { cluster, type Identity } from "@triarch/etcd-auth";
import type { Platform } from "@triarch/platform";
import type { JwtOptions, TokenReader } from "./tokens.ts";

const ttlSecondsDefault = 300;

type Claims = Readonly<Record<string, unknown>>;

export class Jwt implements TokenReader {
  readonly #clock: Clock;
  readonly #ttlSeconds: number;
  readonly #sign: ((claims: Claims) => string) | undefined;
  readonly #verify: (token: string) => Claims;

  /** @throws Error if a key is unreadable or does not suit the algorithm */
  constructor(options: JwtOptions, clock: Clock) {
    const { algorithm } = options;
    const { publicKey, privateKey } = algorithm.startsWith("HS") ? options : normalizedKeys(options);
    this.#clock = clock;
    this.#ttlSeconds = options.ttlSeconds ?? ttlSecondsDefault;
    this.#sign = privateKey === undefined ? undefined : createSigner({ key: privateKey, algorithm, noTimestamp: true });
    // `identityOf` checks the expiry against the injected clock.
    this.#verify = createVerifier({ key: publicKey, algorithms: [algorithm], ignoreExpiration: true });
  }

  /** @throws Error if this member has no private key */
  issue({ username, authRevision }: Identity): string {
    if (this.#sign === undefined) throw new Error("auth: token signing attempted with verify-only key"); // etcd's text
    return this.#sign({
      username,
      revision: authRevision,
      exp: Math.floor(this.#clock.nowMs() / 1000) + this.#ttlSeconds,
    });
  }

  identityOf(token: string): Identity | undefined {
    const { username, revision, exp } = this.#verifiedClaims(token);
    const complete = typeof username === "string" && typeof revision === "number" && typeof exp === "number";
    if (!complete || username === "" || exp * 1000 <= this.#clock.nowMs()) return undefined;
    if (!Number.isSafeInteger(revision) || revision === cluster.authRevision) return undefined;
    return { username, authRevision: revision };
  }

  neededIndex(): undefined {
    return undefined;
  }

  /** An invalid token has no claims. */
  #verifiedClaims(token: string): Claims {
    try {
      return this.#verify(token);
    } catch {
      return {};
    }
  }
}

/** @throws Error if the keys are unreadable, do not suit the algorithm, or are not a pair */
export function checkJwt(platform: Platform, options: JwtOptions): void {
  const jwt = new Jwt(options, platform.clock);
  if (options.privateKey === undefined) return;
  const token = jwt.issue({ username: "check", authRevision: 1 });
  if (jwt.identityOf(token) === undefined) throw new Error("the public key is not that of the private key");
}

/** The public key may also be configured as a certificate or a private key. */
function normalizedKeys({ algorithm, publicKey, privateKey }: JwtOptions): {
  publicKey: string;
  privateKey: string | undefined;
} {
  const key = createPublicKey(publicKey);
  const wanted = algorithm === "EdDSA" ? "ed25519" : algorithm.startsWith("ES") ? "ec" : "rsa";
  if (key.asymmetricKeyType !== wanted) {
    throw new Error(
      `the public key is of type ${key.asymmetricKeyType ?? "unknown"}, but ${algorithm} needs ${wanted}`,
    );
  }
  return {
    publicKey: key.export({ type: "spki", format: "pem" }),
    privateKey:
      privateKey === undefined ? undefined : createPrivateKey(privateKey).export({ type: "pkcs8", format: "pem" }),
  };
}
