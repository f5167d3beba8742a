// Reads the ConfigMaps, Secrets and tokens that pods refer to from the API, when a container is created.
import { base64Bytes, parseTime, type ConfigMap, type Pod, type Secret } from "@triarch/apimachinery";
import { BoundedMap, type Clock, messageOf, utf8 } from "@triarch/base";
import { ApiError, resourceRefs, type KubeClient, type KubeObject } from "@triarch/client";

/** Something that the pod refers to is missing or unusable. The container waits with CreateContainerConfigError. */
export class ConfigError extends Error {
  override readonly name = "ConfigError";
}

export interface TokenRequest {
  readonly audience?: string;
  readonly expirationSeconds: number;
}

export interface ConfigSource {
  /** Values by key; undefined: there is no such ConfigMap. */
  configMap(namespace: string, name: string): Promise<ReadonlyMap<string, Uint8Array> | undefined>;
  secret(namespace: string, name: string): Promise<ReadonlyMap<string, Uint8Array> | undefined>;
  /** A token of the pod's service account. @throws ConfigError when the API gives none */
  token(pod: Pod, request: TokenRequest): Promise<string>;
}

/** Beyond this, the token that was issued first is dropped. */
const cachedTokensMax = 1_024;
/** A token is renewed at this share of its lifetime, and at least daily. */
const renewalShare = 0.8;
const tokenAgeMaxMs = 86_400_000;

export function apiConfigSource(client: KubeClient, clock: Clock): ConfigSource {
  const tokens = new BoundedMap<string, { readonly token: string; readonly renewAtMs: number }>(cachedTokensMax);
  return {
    async configMap(namespace, name) {
      const found = await orUndefined(client.get<ConfigMap>(resourceRefs.configMaps, { namespace, name }));
      if (found === undefined) return undefined;
      const values = new Map<string, Uint8Array>();
      for (const [key, value] of Object.entries(found.data ?? {})) values.set(key, utf8(value));
      for (const [key, value] of Object.entries(found.binaryData ?? {})) values.set(key, base64Bytes(value));
      return values;
    },
    async secret(namespace, name) {
      const found = await orUndefined(client.get<Secret>(resourceRefs.secrets, { namespace, name }));
      return found && new Map(Object.entries(found.data ?? {}).map(([key, value]) => [key, base64Bytes(value)]));
    },
    async token(pod, request) {
      const key = JSON.stringify([pod.metadata?.uid, request.audience, request.expirationSeconds]);
      const nowMs = clock.nowMs();
      const cached = tokens.get(key);
      if (cached !== undefined && nowMs < cached.renewAtMs) return cached.token;
      const { token, expiresAtMs = nowMs } = await requestToken(client, pod, request);
      const lifetimeMs = Math.min(expiresAtMs - nowMs, request.expirationSeconds * 1000);
      tokens.setNewest(key, { token, renewAtMs: nowMs + Math.min(lifetimeMs * renewalShare, tokenAgeMaxMs) });
      return token;
    },
  };
}

async function requestToken(
  client: KubeClient,
  { metadata, spec }: Pod,
  { audience, expirationSeconds }: TokenRequest,
): Promise<{ readonly token: string; readonly expiresAtMs: number | undefined }> {
  const account = { namespace: metadata?.namespace ?? "", name: spec?.serviceAccountName ?? "default" };
  const body = {
    apiVersion: "authentication.k8s.io/v1",
    kind: "TokenRequest",
    spec: {
      audiences: audience === undefined ? [] : [audience],
      expirationSeconds,
      boundObjectRef: { apiVersion: "v1", kind: "Pod", name: metadata?.name, uid: metadata?.uid },
    },
  };
  type Response = KubeObject & { readonly status: { readonly token: string; readonly expirationTimestamp?: string } };
  try {
    const { status } = await client.createSubresource<Response>(resourceRefs.serviceAccounts, account, "token", body);
    return { token: status.token, expiresAtMs: parseTime(status.expirationTimestamp ?? "") };
  } catch (cause) {
    const message = `failed to fetch token for service account ${account.namespace}/${account.name}`;
    throw new ConfigError(`${message}: ${messageOf(cause)}`, { cause });
  }
}

/** Turns "not found" into undefined. */
export async function orUndefined<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof ApiError && error.code === 404) return undefined;
    throw error;
  }
}
