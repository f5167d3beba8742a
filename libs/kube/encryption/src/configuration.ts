// Parses Kubernetes' EncryptionConfiguration. Errors name the field and never quote a key.
import { parseDurationMs } from "@triarch/base";
import { fieldName, parseYaml } from "@triarch/config-file";
import { type CipherName, ciphers } from "./ciphers.ts";

/** A KMS v2 plugin. */
export interface KmsProvider {
  readonly provider: "kms";
  readonly name: string;
  /** `unix:///PATH`, or `unix:///@NAME` for an abstract socket. */
  readonly endpoint: string;
  readonly timeoutMs: number;
}

/** One key of one provider. */
export type EncryptionKey =
  | { readonly provider: "identity" }
  | KmsProvider
  | { readonly provider: CipherName; readonly name: string; readonly secret: Uint8Array };

/** A validated configuration, as plain data. The first rule that matches a resource applies; its first key encrypts. */
export interface EncryptionConfiguration {
  readonly rules: readonly { readonly resources: readonly string[]; readonly keys: readonly EncryptionKey[] }[];
}

/** Parses YAML or JSON. @throws Error naming the file and the field */
export function parseEncryptionConfiguration(content: string | Uint8Array, file: string): EncryptionConfiguration {
  // `identity:` without a value names a provider.
  const root = mapAt(parseYaml(content, file, { keepNulls: true }), file, ["apiVersion", "kind", "resources"]);
  if (root["kind"] !== "EncryptionConfiguration" || root["apiVersion"] !== "apiserver.config.k8s.io/v1") {
    throw new Error(`${file} must have kind EncryptionConfiguration and apiVersion apiserver.config.k8s.io/v1`);
  }
  const rules = listAt(root["resources"], `${file}: resources`, (value, path) => {
    const rule = mapAt(value, path, ["resources", "providers"]);
    return {
      resources: listAt(rule["resources"], `${path}.resources`, resourceAt),
      keys: listAt(rule["providers"], `${path}.providers`, providerAt).flat(),
    };
  });
  rejectMasked(
    rules.flatMap((rule) => rule.resources),
    file,
  );
  const plugins = kmsProviders({ rules });
  const twin = plugins.find(({ name, endpoint }) =>
    plugins.some((other) => other.name === name && other.endpoint !== endpoint),
  );
  if (twin !== undefined)
    throw new Error(`${file}: two KMS providers are named ${JSON.stringify(twin.name)}; rename the newer one`);
  return { rules };
}

export function kmsProviders(configuration: EncryptionConfiguration | undefined): readonly KmsProvider[] {
  return (configuration?.rules ?? []).flatMap(({ keys }) => keys.filter((key) => key.provider === "kms"));
}

/**
 * Merges two configurations. The first takes precedence for the resources that it names, and the keys of the second can
 * also decrypt those resources.
 */
export function combineConfigurations(
  first: EncryptionConfiguration | undefined,
  second: EncryptionConfiguration | undefined,
): EncryptionConfiguration | undefined {
  if (first === undefined || second === undefined) return first ?? second;
  const decrypting = second.rules.flatMap((rule) => rule.keys).filter(({ provider }) => provider !== "identity");
  const isNamed = (resource: string): boolean =>
    first.rules.some((rule) => rule.resources.some((pattern) => covers(pattern, resource)));
  const others = second.rules.map((rule) => ({
    ...rule,
    resources: rule.resources.filter((resource) => !isNamed(resource)),
  }));
  return { rules: [...first.rules.map((rule) => ({ ...rule, keys: [...rule.keys, ...decrypting] })), ...others] };
}

/** Whether a pattern (`secrets.`, `*.apps`, `*.*`) covers `RESOURCE.GROUP`. */
export function covers(pattern: string, resource: string): boolean {
  return pattern === "*.*" || pattern === resource || pattern === `*${resource.slice(resource.indexOf("."))}`;
}

function rejectMasked(patterns: readonly string[], file: string): void {
  for (const [index, pattern] of patterns.entries()) {
    const mask = patterns.slice(0, index).find((earlier) => earlier !== pattern && covers(earlier, pattern));
    if (mask !== undefined) throw new Error(`${file}: "${pattern}" is masked by the earlier "${mask}"; list it first`);
  }
}

function resourceAt(value: unknown, path: string): string {
  if (typeof value !== "string" || !/^(\*\.\*|\*\.[a-z0-9.-]*|[a-z0-9][a-z0-9.-]*)$/.test(value)) {
    throw new Error(`${path} must be a lower-case resource such as secrets, deployments.apps, "*.apps" or "*.*"`);
  }
  return value.includes(".") ? value : `${value}.`;
}

function providerAt(value: unknown, path: string): EncryptionKey[] {
  const given = Object.entries(mapAt(value, path, ["identity", "kms", ...Object.keys(ciphers)]));
  const [entry, ...others] = given.length > 1 ? given.filter(([, settings]) => settings !== null) : given;
  if (entry === undefined || others.length > 0) throw new Error(`${path} must name exactly one provider`);
  const provider = entry[0] as EncryptionKey["provider"];
  if (provider === "identity") return [{ provider }];
  if (provider === "kms") return [kmsAt(entry[1], `${path}.kms`)];
  return listAt(
    mapAt(entry[1], `${path}.${provider}`, ["keys"])["keys"],
    `${path}.${provider}.keys`,
    (key, keyPath) => {
      const { name, secret: encoded } = mapAt(key, keyPath, ["name", "secret"]);
      if (typeof name !== "string" || name === "") throw new Error(`${keyPath}.name must be a non-empty string`);
      const secret = Buffer.from(
        typeof encoded === "string" && /^[A-Za-z0-9+/=\r\n]+$/.test(encoded) ? encoded : "",
        "base64",
      );
      const { keyLengths } = ciphers[provider];
      if (!keyLengths.includes(secret.length)) {
        throw new Error(
          `${keyPath}.secret must be ${keyLengths.join(" or ")} bytes in base64; create one with: head -c 32 /dev/urandom | base64`,
        );
      }
      return { provider, name, secret: new Uint8Array(secret) };
    },
  );
}

function kmsAt(value: unknown, path: string): KmsProvider {
  if ((Object(value) as Record<string, unknown>)["apiVersion"] !== "v2")
    throw new Error(`${path}.apiVersion must be v2; KMS v1 is not supported`);
  const { name, endpoint, timeout = "3s" } = mapAt(value, path, ["apiVersion", "name", "endpoint", "timeout"]);
  if (typeof name !== "string" || !/^[^:]+$/.test(name))
    throw new Error(`${path}.name must be a non-empty string without a colon`);
  if (typeof endpoint !== "string" || !/^unix:\/\/\/./.test(endpoint))
    throw new Error(`${path}.endpoint must be a socket such as unix:///run/kms.sock`);
  const timeoutMs = (typeof timeout === "string" ? parseDurationMs(timeout) : undefined) ?? 0;
  if (timeoutMs <= 0) throw new Error(`${path}.timeout must be a positive duration such as 3s`);
  return { provider: "kms", name, endpoint, timeoutMs };
}

function mapAt(value: unknown, path: string, known: readonly string[]): Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null || Array.isArray(value)) throw new Error(`${path} must be a map`);
  const unknown = Object.keys(value).find((key) => !known.includes(key));
  if (unknown !== undefined)
    throw new Error(`${path}: "${fieldName(unknown)}" is not supported; use ${known.join(", ")}`);
  return value as Record<string, unknown>;
}

function listAt<T>(value: unknown, path: string, read: (item: unknown, path: string) => T): T[] {
  if (!Array.isArray(value) || value.length === 0) throw new Error(`${path} must be a non-empty list`);
  return value.map((item, index) => read(item, `${path}[${index}]`));
}
