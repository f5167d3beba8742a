// Service account tokens are JWTs signed with the cluster's key. All servers share the key, so each accepts the tokens
// that the others issue. A token is valid until it expires or until its account or bound object is deleted.
import { hash } from "node:crypto";
import type { Clock } from "@triarch/base";
import { errors, exportJWK, type JWTPayload, SignJWT } from "jose";
import { invalidTokenText, type TokenAuthentication, type TokenVerifier } from "./authenticate.ts";
import {
  issuerOf,
  type SigningKey,
  signingKey,
  type VerificationKey,
  verificationKeys,
  verifyWithAny,
} from "./signing-keys.ts";
import { serviceAccountsGroup, serviceAccountUserName, type UserInfo } from "./user.ts";

export type BoundObjectKind = "ServiceAccount" | "Pod" | "Secret" | "Node";

export interface BoundObject {
  readonly name: string;
  readonly uid: string;
}

/** Looks up the objects that tokens are bound to. */
export interface BoundObjects {
  /** Resolves to undefined if the object does not exist. `deletedAtMs` is its deletion timestamp, if it has one. */
  find(
    kind: BoundObjectKind,
    namespace: string,
    name: string,
  ): Promise<
    | {
        readonly uid: string;
        readonly deletedAtMs: number | undefined;
        /** The decoded `token` entry of a Secret. */
        readonly token?: string;
      }
    | undefined
  >;
}

/** The claims of a token, apart from its timestamps. */
export interface TokenClaims {
  readonly namespace: string;
  readonly serviceAccount: BoundObject;
  readonly pod?: BoundObject;
  readonly secret?: BoundObject;
  readonly node?: BoundObject;
  readonly audiences: readonly string[];
  /** How long the token is valid. */
  readonly lifetimeSeconds: number;
  /** The client should have fetched a new token after this time. */
  readonly warnAfterSeconds?: number;
}

export interface ServiceAccountTokensOptions {
  /** An ECDSA or RSA private key. Both key fields are read on each use, so getters can rotate them. */
  readonly signingKeyPem: string;
  /** Further keys whose tokens are accepted, concatenated. */
  readonly verificationKeysPem?: string | undefined;
  readonly issuer: string;
  readonly clock: Clock;
  readonly objects: BoundObjects;
  readonly newId: () => string;
}

export interface ServiceAccountTokens extends TokenVerifier {
  readonly issuer: string;
  /** Returns a signed token. It has a unique id, which appears in audit logs. */
  issue(claims: TokenClaims): Promise<string>;
  /** The OpenID Connect discovery document, which lets other services verify these tokens. */
  openIdConfiguration(jwksUri: string): object;
  /** The public keys, as a JSON Web Key Set. */
  jwks(): Promise<object>;
}

/** The allowed clock skew between servers. A token also outlives its bound object by this long. */
const leewaySeconds = 60;
/** The size of the cache of verified tokens. When it is full, the oldest entry is evicted. */
const verifiedTokensMax = 4_096;
const claimsKey = "kubernetes.io";

interface StoredClaims {
  readonly namespace: string;
  readonly serviceaccount: BoundObject;
  readonly pod?: BoundObject;
  readonly secret?: BoundObject;
  readonly node?: BoundObject;
  readonly warnafter?: number;
}

/** Creates the issuer and verifier of service account tokens. @throws Error if the key cannot sign tokens */
export function serviceAccountTokens(
  options: ServiceAccountTokensOptions,
): ServiceAccountTokens & { readonly verificationKeys: () => readonly VerificationKey[] } {
  const { issuer, clock, objects } = options;
  let loaded = loadKeys(options);
  const current = (): typeof loaded => {
    if (loaded.signingKeyPem !== options.signingKeyPem || loaded.verificationKeysPem !== options.verificationKeysPem) {
      loaded = loadKeys(options);
    }
    return loaded;
  };
  return {
    issuer,
    verificationKeys: () => current().keys,
    issue: (claims) => sign(options, current().signer, claims),
    mayKnow: (token) => issuerOf(token) === issuer,
    verify: async (token, audiences) => {
      try {
        const payload = await current().verified.payloadOf(token);
        const accepted = [payload.aud ?? []].flat().filter((audience) => audiences.includes(audience));
        if (accepted.length === 0) {
          return rejection(
            `token audiences ${JSON.stringify(payload.aud)} is invalid for the target audiences ${JSON.stringify(audiences)}`,
          );
        }
        const claims = payload[claimsKey] as StoredClaims;
        const problem = await checkBoundObjects(objects, claims, clock.nowMs());
        return problem === undefined
          ? { kind: "authenticated", user: userOf(claims, payload), audiences: accepted }
          : rejection(problem);
      } catch (error) {
        if (error instanceof errors.JWTExpired) return rejection("service account token has expired");
        if (error instanceof errors.JOSEError) return rejection(error.message);
        throw error;
      }
    },
    openIdConfiguration: (jwksUri) => ({
      issuer,
      jwks_uri: jwksUri,
      response_types_supported: ["id_token"],
      subject_types_supported: ["public"],
      id_token_signing_alg_values_supported: [...new Set(current().keys.map((key) => key.algorithm))].sort(),
    }),
    jwks: async () => ({
      keys: await Promise.all(
        current().keys.map(async (key) => ({
          use: "sig",
          ...(await exportJWK(key.publicKey)),
          kid: key.id,
          alg: key.algorithm,
        })),
      ),
    }),
  };
}

/** The cache is new with each key set, so removing a key revokes its tokens at once. */
function loadKeys({ signingKeyPem, verificationKeysPem, issuer, clock }: ServiceAccountTokensOptions) {
  const signer = signingKey(signingKeyPem);
  const keys = verificationKeys(`${signingKeyPem}\n${verificationKeysPem ?? ""}`);
  return { signingKeyPem, verificationKeysPem, signer, keys, verified: new VerifiedTokens(keys, issuer, clock) };
}

async function sign(
  { issuer, clock, newId }: ServiceAccountTokensOptions,
  key: SigningKey,
  claims: TokenClaims,
): Promise<string> {
  const { namespace, serviceAccount, pod, secret, node, audiences, lifetimeSeconds, warnAfterSeconds } = claims;
  const nowSeconds = Math.floor(clock.nowMs() / 1000);
  const stored: StoredClaims = {
    namespace,
    serviceaccount: serviceAccount,
    ...(pod === undefined ? {} : { pod }),
    ...(secret === undefined ? {} : { secret }),
    ...(node === undefined ? {} : { node }),
    ...(warnAfterSeconds === undefined ? {} : { warnafter: nowSeconds + warnAfterSeconds }),
  };
  return new SignJWT({ [claimsKey]: stored })
    .setProtectedHeader({ alg: key.algorithm, kid: key.id })
    .setAudience([...audiences])
    .setIssuer(issuer)
    .setSubject(serviceAccountUserName(namespace, serviceAccount.name))
    .setJti(newId())
    .setIssuedAt(nowSeconds)
    .setNotBefore(nowSeconds)
    .setExpirationTime(nowSeconds + lifetimeSeconds)
    .sign(key.privateKey);
}

/** Caches signature checks, which cost much more than a lookup. Expiry is still checked on every use. */
class VerifiedTokens {
  readonly #keys: readonly VerificationKey[];
  readonly #issuer: string;
  readonly #clock: Clock;
  readonly #payloads = new Map<string, JWTPayload>();

  constructor(keys: readonly VerificationKey[], issuer: string, clock: Clock) {
    this.#keys = keys;
    this.#issuer = issuer;
    this.#clock = clock;
  }

  /** @throws errors.JOSEError */
  async payloadOf(token: string): Promise<JWTPayload> {
    const digest = hash("sha256", token, "base64");
    const known = this.#payloads.get(digest);
    if (known !== undefined) return this.#stillValid(known, digest);
    const payload = await verifyWithAny(token, this.#keys, {
      issuer: this.#issuer,
      currentDate: new Date(this.#clock.nowMs()),
      clockTolerance: leewaySeconds,
      requiredClaims: ["exp", "sub", claimsKey],
    });
    if (!isStoredClaims(payload[claimsKey])) throw new errors.JWTInvalid("the token has no service account claims");
    for (const oldest of this.#payloads.keys()) {
      if (this.#payloads.size < verifiedTokensMax) break;
      this.#payloads.delete(oldest);
    }
    this.#payloads.set(digest, payload);
    return payload;
  }

  #stillValid(payload: JWTPayload, digest: string): JWTPayload {
    if ((payload.exp ?? 0) + leewaySeconds > this.#clock.nowMs() / 1000) return payload;
    this.#payloads.delete(digest);
    throw new errors.JWTExpired("the token has expired", payload);
  }
}

function isStoredClaims(value: unknown): value is StoredClaims {
  if (typeof value !== "object" || value === null) return false;
  const { namespace, serviceaccount } = value as Partial<StoredClaims>;
  return typeof namespace === "string" && typeof serviceaccount?.name === "string";
}

/** Returns an error message if an object that the token is bound to no longer exists. */
async function checkBoundObjects(
  objects: BoundObjects,
  claims: StoredClaims,
  nowMs: number,
): Promise<string | undefined> {
  const { namespace, serviceaccount, pod, secret, node } = claims;
  const bound: readonly (readonly [BoundObjectKind, string, BoundObject | undefined])[] = [
    ["ServiceAccount", namespace, serviceaccount],
    ["Secret", namespace, secret],
    ["Pod", namespace, pod],
    // In a pod's token the node is only informational. A token without a pod is bound to the node.
    ["Node", "", pod === undefined ? node : undefined],
  ];
  for (const [kind, where, wanted] of bound) {
    if (wanted === undefined) continue;
    const found = await objects.find(kind, where, wanted.name);
    const isDeleted = found?.deletedAtMs !== undefined && found.deletedAtMs < nowMs - leewaySeconds * 1000;
    if (found === undefined || isDeleted || found.uid !== wanted.uid)
      return "service account token has been invalidated";
  }
  return undefined;
}

function userOf({ namespace, serviceaccount, pod, node }: StoredClaims, { jti }: JWTPayload): UserInfo {
  const extra: Record<string, readonly string[]> = {};
  const addExtra = (what: string, value: string | undefined): void => {
    if (value !== undefined && value !== "") extra[`authentication.kubernetes.io/${what}`] = [value];
  };
  addExtra("credential-id", jti === undefined ? undefined : `JTI=${jti}`);
  addExtra("pod-name", pod?.name);
  addExtra("pod-uid", pod?.uid);
  addExtra("node-name", node?.name);
  addExtra("node-uid", node?.uid);
  return {
    name: serviceAccountUserName(namespace, serviceaccount.name),
    uid: serviceaccount.uid,
    groups: [serviceAccountsGroup, `${serviceAccountsGroup}:${namespace}`],
    extra,
  };
}

function rejection(why: string): TokenAuthentication {
  return { kind: "refused", why: `[${invalidTokenText}, ${why}]` };
}
