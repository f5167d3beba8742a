// Decodes a plugin's CredentialProviderResponse. It holds passwords, so no message quotes any of it. Pure.
import { isObject, type JsonObject, type JsonValue } from "@triarch/apimachinery";
import { parseGoDurationNanos, parseUntrustedJson } from "@triarch/base";
import type { RegistryCredentials } from "@triarch/cri";

export const cacheKeyTypes = ["Image", "Registry", "Global"] as const;
export type CacheKeyType = (typeof cacheKeyTypes)[number];

export interface PluginResponse {
  readonly cacheKeyType: CacheKeyType;
  /** Undefined: the provider's default. */
  readonly cacheMs: number | undefined;
  /** By image pattern, in the order in which they are tried: longer before shorter, and names before wildcards. */
  readonly auth: readonly (readonly [pattern: string, credentials: RegistryCredentials])[];
}

/** Undefined unless it is a duration of Go's that is not negative. */
export function cacheDurationMs(text: unknown): number | undefined {
  const nanos = typeof text === "string" ? parseGoDurationNanos(text) : undefined;
  return nanos === undefined || nanos < 0n ? undefined : Number(nanos) / 1e6;
}

/** @param apiVersion that of the request. @throws Error */
export function parseResponse(output: string, apiVersion: string): PluginResponse {
  const response = parseObject(output);
  if (response["apiVersion"] !== apiVersion || response["kind"] !== "CredentialProviderResponse")
    throw new Error(`its output is not a CredentialProviderResponse of ${apiVersion}`);
  const cacheKeyType = cacheKeyTypes.find((type) => type === response["cacheKeyType"]);
  if (cacheKeyType === undefined) throw new Error(`its cacheKeyType is none of ${cacheKeyTypes.join(", ")}`);
  const duration = response["cacheDuration"] ?? undefined;
  const cacheMs = cacheDurationMs(duration);
  if (duration !== undefined && cacheMs === undefined) throw new Error("its cacheDuration is not a duration");
  const auth = response["auth"] ?? {};
  if (!isObject(auth)) throw new Error("its auth is not a map");
  const patterns = Object.keys(auth).sort().reverse();
  return { cacheKeyType, cacheMs, auth: patterns.map((pattern) => [pattern, credentialsOf(auth[pattern])]) };
}

function parseObject(output: string): JsonObject {
  try {
    const value = parseUntrustedJson(output) as JsonValue;
    if (isObject(value)) return value;
  } catch {
    // The parser's message quotes the output.
  }
  throw new Error("its output is not a JSON object");
}

function credentialsOf(entry: JsonValue | undefined): RegistryCredentials {
  if (isObject(entry)) {
    const { username = "", password = "" } = entry;
    if (typeof username === "string" && typeof password === "string") return { username, password };
  }
  throw new Error("an entry of its auth is not a username and a password");
}
