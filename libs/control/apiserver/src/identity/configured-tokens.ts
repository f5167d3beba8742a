// Authenticates the tokens that the cluster did not issue: those of configured JWT issuers, then any other by webhook.
import { isObject, type JsonObject, listAt, objectAt, textAt } from "@triarch/apimachinery";
import {
  invalidTokenText,
  issuerOf,
  jwtVerifier,
  type ProviderKeys,
  providerKeys,
  type TokenAuthentication,
  type TokenVerifier,
  type UserInfo,
} from "@triarch/auth";
import type { Platform } from "@triarch/platform";
import { type LoginEnvironment, providerEnvironment } from "./oidc-login.ts";
import { ReviewWebhook, type WebhookEndpoint } from "./review-webhook.ts";

export interface ConfiguredIssuer {
  readonly issuerUrl: string;
  readonly discoveryUrl: string | undefined;
  readonly caPem: string | undefined;
  readonly audiences: readonly string[];
  /** @throws Error to reject the token */
  readonly userOf: (claims: JsonObject) => UserInfo;
}

export interface AuthenticationConfiguration {
  readonly issuers: readonly ConfiguredIssuer[];
  /** What a client without credentials may request. Undefined: any path, subject to authorization. */
  readonly anonymousPaths: readonly string[] | undefined;
  readonly webhook?: WebhookEndpoint & { readonly cacheTtlMs: number };
}

const algorithms = ["RS", "ES", "PS"].flatMap((family) => [256, 384, 512].map((bits) => `${family}${bits}`));
const invalidToken: TokenAuthentication = { kind: "refused", why: invalidTokenText };

export class ConfiguredTokens implements TokenVerifier {
  readonly #platform: Platform;
  readonly #environment: LoginEnvironment;
  #verifiers: ReadonlyMap<string | undefined, TokenVerifier> = new Map();
  #keys: ReadonlyMap<string, ProviderKeys> = new Map();
  #anonymousPaths: readonly string[] | undefined;
  #webhook: ReviewWebhook | undefined;

  constructor(platform: Platform, environment: LoginEnvironment) {
    this.#platform = platform;
    this.#environment = environment;
  }

  /** Keys of an unchanged provider stay cached, so that a reload during its outage does not lock users out. */
  configure({ issuers, anonymousPaths, webhook }: AuthenticationConfiguration): void {
    const [verifiers, allKeys] = [new Map<string, TokenVerifier>(), new Map<string, ProviderKeys>()];
    for (const issuer of issuers) {
      const environment = providerEnvironment(this.#platform, issuer, this.#environment);
      const provider = JSON.stringify([issuer.issuerUrl, issuer.discoveryUrl, issuer.caPem]);
      const keys = this.#keys.get(provider) ?? providerKeys(issuer, environment);
      const userOf = (claims: object): UserInfo => issuer.userOf(claims as JsonObject);
      allKeys.set(provider, keys);
      verifiers.set(issuer.issuerUrl, jwtVerifier({ ...issuer, algorithms, keys, userOf }, environment));
    }
    const type = { group: "authentication.k8s.io", kind: "TokenReview", ttlMsOf: () => webhook?.cacheTtlMs ?? 0 };
    this.#webhook = webhook && new ReviewWebhook(this.#platform, webhook, type, this.#environment);
    this.#verifiers = verifiers;
    this.#keys = allKeys;
    this.#anonymousPaths = anonymousPaths;
  }

  allowsAnonymous(path: string): boolean {
    return this.#anonymousPaths?.includes(path) ?? true;
  }

  mayKnow(token: string): boolean {
    return this.#webhook !== undefined || (this.#verifiers.size > 0 && this.#verifiers.has(issuerOf(token)));
  }

  async verify(token: string, wanted: readonly string[]): Promise<TokenAuthentication> {
    const verifier = this.#verifiers.get(issuerOf(token));
    if (verifier !== undefined) return verifier.verify(token, wanted);
    const status = await this.#webhook?.review({ token, audiences: wanted });
    const user = status?.["authenticated"] === true ? userOfReview(objectAt(status, "user") ?? {}) : undefined;
    if (status === undefined || user === undefined) return invalidToken;
    // A webhook that names no audience vouches for the API server's own.
    const granted = stringsAt(status, "audiences");
    const audiences = (granted.length > 0 ? granted : this.#environment.audiences).filter((name) =>
      wanted.includes(name),
    );
    return audiences.length === 0 ? invalidToken : { kind: "authenticated", user, audiences };
  }
}

/** Reads the `extra` of a user in a review. */
export function extraOf(holder: JsonObject): Pick<UserInfo, "extra"> {
  const { extra } = holder;
  return isObject(extra)
    ? { extra: Object.fromEntries(Object.keys(extra).map((key) => [key, stringsAt(extra, key)])) }
    : {};
}

function userOfReview(user: JsonObject): UserInfo | undefined {
  const name = textAt(user, "username");
  return name === ""
    ? undefined
    : { name, uid: textAt(user, "uid"), groups: stringsAt(user, "groups"), ...extraOf(user) };
}

function stringsAt(holder: JsonObject, field: string): readonly string[] {
  return listAt(holder, field).filter((item) => typeof item === "string");
}
