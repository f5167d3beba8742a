// Authenticates OpenID Connect ID tokens, with the semantics of kube-apiserver's --oidc-* flags.
import type { Clock } from "@triarch/base";
import {
  createLocalJWKSet,
  errors,
  type JSONWebKeySet,
  type JWTPayload,
  jwtVerify,
  type JWTVerifyGetKey,
  type JWTVerifyOptions,
} from "jose";
import { invalidTokenText, type TokenVerifier } from "./authenticate.ts";
import { issuerOf } from "./signing-keys.ts";
import { checkTokenDepth } from "./token-depth.ts";
import type { UserInfo } from "./user.ts";

/** An identity provider and the mapping of its claims to a user. */
export interface OidcSettings {
  readonly issuerUrl: string;
  readonly clientId: string;
  /** Default: the system's trusted CAs. */
  readonly caPem?: string | undefined;
  /** Default: `sub`. */
  readonly usernameClaim?: string | undefined;
  /** Default: `ISSUER#`, or none for the `email` claim. `-` means none. */
  readonly usernamePrefix?: string | undefined;
  readonly groupsClaim?: string | undefined;
  readonly groupsPrefix?: string | undefined;
  readonly requiredClaims?: Readonly<Record<string, string>> | undefined;
  /** Default: RS256. */
  readonly signingAlgorithms?: readonly string[] | undefined;
}

/** The effects that the verifier needs. */
export interface OidcEnvironment {
  readonly getJson: (url: string) => Promise<unknown>;
  readonly onProviderError: (error: unknown) => void;
  /** The API server's own audiences. */
  readonly audiences: readonly string[];
  readonly clock: Clock;
}

/** Tokens that no key verifies cause at most one fetch in this time. */
const fetchIntervalMsMin = 10_000;
const keysTtlMs = 600_000;

/** The signing keys of one provider. `refresh` fetches them again, unless that was just done. */
export type ProviderKeys = JWTVerifyGetKey & { readonly refresh?: () => Promise<void> };

/** How the tokens of one issuer are verified. */
export interface JwtIssuer {
  readonly issuerUrl: string;
  /** A token must name at least one. */
  readonly audiences: readonly string[];
  readonly algorithms: readonly string[];
  readonly keys: ProviderKeys;
  /** @throws Error to reject the token */
  readonly userOf: (claims: JWTPayload) => UserInfo;
}

/** Creates the verifier. The provider is first contacted when a token names it, so it cannot delay a start. */
export function oidcVerifier(settings: OidcSettings, environment: OidcEnvironment): TokenVerifier {
  const { issuerUrl, clientId, signingAlgorithms: algorithms = ["RS256"] } = settings;
  const keys = providerKeys(settings, environment);
  return jwtVerifier(
    { issuerUrl, audiences: [clientId], algorithms, keys, userOf: (claims) => userOf(settings, claims) },
    environment,
  );
}

/** Checks the signature, issuer, audience and validity period, and leaves the other claims to `userOf`. */
export function jwtVerifier(
  settings: JwtIssuer,
  environment: Pick<OidcEnvironment, "audiences" | "clock">,
): TokenVerifier {
  return {
    mayKnow: (token) => issuerOf(token) === settings.issuerUrl,
    verify: async (token, wanted) => {
      const audiences = environment.audiences.filter((audience) => wanted.includes(audience));
      if (audiences.length === 0) return { kind: "refused", why: invalidTokenText };
      try {
        checkTokenDepth(token);
        const payload = await verifyWithProvider(token, settings.keys, {
          issuer: settings.issuerUrl,
          audience: [...settings.audiences],
          algorithms: [...settings.algorithms],
          requiredClaims: ["exp"],
          clockTolerance: 30,
          currentDate: new Date(environment.clock.nowMs()),
        });
        return { kind: "authenticated", user: settings.userOf(payload), audiences };
      } catch (error) {
        return { kind: "refused", why: `[${invalidTokenText}, oidc: ${(error as Error).message}]` };
      }
    },
  };
}

/** A bad signature may mean that the provider has replaced a key and kept its id. */
async function verifyWithProvider(token: string, keys: ProviderKeys, options: JWTVerifyOptions): Promise<JWTPayload> {
  try {
    return await verifyWithCandidates(token, keys, options);
  } catch (error) {
    if (!(error instanceof errors.JWSSignatureVerificationFailed) || keys.refresh === undefined) throw error;
    await keys.refresh();
    return verifyWithCandidates(token, keys, options);
  }
}

/** Several keys match if the token names none, or if they share an id. */
async function verifyWithCandidates(token: string, keys: ProviderKeys, options: JWTVerifyOptions): Promise<JWTPayload> {
  try {
    return (await jwtVerify(token, keys, options)).payload;
  } catch (candidates) {
    if (!(candidates instanceof errors.JWKSMultipleMatchingKeys)) throw candidates;
    for await (const key of candidates) {
      try {
        return (await jwtVerify(token, key, options)).payload;
      } catch (error) {
        if (!(error instanceof errors.JWSSignatureVerificationFailed)) throw error;
      }
    }
    throw new errors.JWSSignatureVerificationFailed();
  }
}

function userOf(settings: OidcSettings, claims: JWTPayload): UserInfo {
  const { usernameClaim = "sub", groupsClaim, groupsPrefix = "", requiredClaims = {} } = settings;
  const name = claims[usernameClaim];
  if (typeof name !== "string" || name === "") throw new Error(`claim ${usernameClaim} is missing`);
  if (usernameClaim === "email" && "email_verified" in claims && claims["email_verified"] !== true)
    throw new Error("email not verified");
  for (const [claim, value] of Object.entries(requiredClaims)) {
    if (claims[claim] !== value) throw new Error(`required claim ${claim} does not match`);
  }
  const groups: unknown[] = groupsClaim === undefined ? [] : [claims[groupsClaim] ?? []].flat();
  if (!groups.every((group) => typeof group === "string")) throw new Error(`claim ${groupsClaim} must hold strings`);
  const prefix = settings.usernamePrefix ?? (usernameClaim === "email" ? "" : `${settings.issuerUrl}#`);
  return { name: prefix === "-" ? name : prefix + name, uid: "", groups: groups.map((group) => groupsPrefix + group) };
}

/** Cached keys stay in use while the provider is unreachable. */
export function providerKeys(
  { issuerUrl, discoveryUrl }: { readonly issuerUrl: string; readonly discoveryUrl?: string | undefined },
  { getJson, onProviderError, clock }: OidcEnvironment,
): ProviderKeys {
  let keys = createLocalJWKSet({ keys: [] });
  let attemptedAtMs = -Infinity;
  let fetching = Promise.resolve();
  const fetchKeys = async (): Promise<void> => {
    const url = discoveryUrl ?? `${issuerUrl.replace(/\/$/, "")}/.well-known/openid-configuration`;
    const { issuer, jwks_uri: keysUrl } = (await getJson(url)) as { issuer?: string; jwks_uri?: string };
    if (issuer !== issuerUrl)
      throw new Error(`${url} names the issuer ${JSON.stringify(issuer)}; issuerUrl must equal it`);
    if (keysUrl?.startsWith("https://") !== true) throw new Error(`${url} has no https jwks_uri`);
    keys = createLocalJWKSet((await getJson(keysUrl)) as JSONWebKeySet);
  };
  const refreshAfter = (ageMs: number): void => {
    if (clock.monotonicMs() - attemptedAtMs < ageMs) return;
    attemptedAtMs = clock.monotonicMs();
    fetching = fetchKeys().catch(onProviderError);
  };
  const refresh = (): Promise<void> => {
    refreshAfter(fetchIntervalMsMin);
    return fetching;
  };
  const select: JWTVerifyGetKey = async (header, token) => {
    refreshAfter(keysTtlMs);
    try {
      return await keys(header, token);
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
      await refresh();
      return keys(header, token);
    }
  };
  return Object.assign(select, { refresh });
}
