// A kubelet credential provider: a program that gives the passwords of a registry, and the cache of its responses.
import type { Pod } from "@triarch/apimachinery";
import { BoundedMap, type Clock } from "@triarch/base";
import type { RegistryCredentials } from "@triarch/cri";
import type { Platform } from "@triarch/platform";
import { matchesImage, repositoryName } from "../pull-credentials.ts";
import {
  cacheDurationMs,
  cacheKeyTypes,
  parseResponse,
  type CacheKeyType,
  type PluginResponse,
} from "./plugin-response.ts";
import { identityOf, type IdentitySources, type PodIdentity } from "./pod-identity.ts";
import type { ProviderConfig } from "./provider-config.ts";
import { runPlugin } from "./run-plugin.ts";

/** As in Kubernetes. */
const defaultTimeoutMs = 60_000;
/** Beyond this, the response that was cached first is dropped. */
const defaultCachedMax = 1_024;

export interface ProviderParts extends IdentitySources {
  readonly clock: Clock;
  readonly timeoutMs?: number;
  readonly cachedMax?: number;
}

export class CredentialProvider {
  readonly #platform: Platform;
  readonly #config: ProviderConfig;
  readonly #parts: ProviderParts;
  readonly #cache: BoundedMap<string, { readonly response: PluginResponse; readonly expiresAtMs: number }>;
  /** Equal requests share a run. A pod pulls one image at a time, so the node's pods bound this. */
  readonly #inFlight = new Map<string, Promise<PluginResponse>>();

  constructor(platform: Platform, config: ProviderConfig, parts: ProviderParts) {
    this.#platform = platform;
    this.#config = config;
    this.#parts = parts;
    this.#cache = new BoundedMap(parts.cachedMax ?? defaultCachedMax);
  }

  get name(): string {
    return this.#config.name;
  }

  /** Whether its credentials belong to the pod's service account, and not to the node. */
  usesAccountOf(pod: Pod): boolean {
    return this.#config.tokenAttributes !== undefined && (pod.spec?.serviceAccountName ?? "") !== "";
  }

  /**
   * @returns the credentials to try, in order; none if the provider does not serve this image or this pod
   * @throws Error whose message has no credential. A failure is not cached; the pull backs off.
   */
  async credentialsFor(image: string, pod: Pod): Promise<readonly RegistryCredentials[]> {
    if (!this.#config.matchImages.some((pattern) => matchesImage(pattern, image))) return [];
    const identity = await identityOf(this.#parts, this.#config.tokenAttributes, pod);
    if (identity === undefined) return [];
    const repository = repositoryName(image);
    const { auth } = this.#cached(repository, identity) ?? (await this.#sharedRun(repository, identity));
    return auth.filter(([pattern]) => matchesImage(pattern, image)).map(([, credentials]) => credentials);
  }

  #cached(repository: string, identity: PodIdentity): PluginResponse | undefined {
    const nowMs = this.#parts.clock.monotonicMs();
    for (const [key, { expiresAtMs }] of this.#cache) if (expiresAtMs <= nowMs) this.#cache.delete(key);
    return cacheKeyTypes.flatMap((type) => this.#cache.get(cacheKey(type, repository, identity)) ?? [])[0]?.response;
  }

  #sharedRun(repository: string, identity: PodIdentity): Promise<PluginResponse> {
    // A response that may not be cached is only for the pod whose token was sent.
    const key = JSON.stringify([repository, identity.fields]);
    const run = this.#inFlight.get(key) ?? this.#run(repository, identity).finally(() => this.#inFlight.delete(key));
    this.#inFlight.set(key, run);
    return run;
  }

  async #run(repository: string, identity: PodIdentity): Promise<PluginResponse> {
    const { apiVersion, tokenAttributes, defaultCacheDuration } = this.#config;
    const { clock, timeoutMs = defaultTimeoutMs } = this.#parts;
    const request = { apiVersion, kind: "CredentialProviderRequest", image: repository, ...identity.fields };
    const response = parseResponse(await runPlugin(this.#platform, this.#config, { request, timeoutMs }), apiVersion);
    const returnsToken = response.auth.some(([, { password }]) => password === identity.fields.serviceAccountToken);
    if (returnsToken && tokenAttributes?.cacheType !== "Token")
      throw new Error("it returned the pod's token, which other pods would share; set its cacheType to Token");
    const cacheMs = response.cacheMs ?? cacheDurationMs(defaultCacheDuration) ?? 0;
    if (cacheMs === 0) return response;
    const key = cacheKey(response.cacheKeyType, repository, identity);
    this.#cache.set(key, { response, expiresAtMs: clock.monotonicMs() + cacheMs });
    return response;
  }
}

function cacheKey(type: CacheKeyType, repository: string, { scope }: PodIdentity): string {
  const subjects = { Image: repository, Registry: repository.split("/", 1)[0], Global: "" };
  return JSON.stringify([type, subjects[type], scope]);
}
