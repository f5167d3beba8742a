// Kubernetes' stored format: `k8s:enc:PROVIDER:v1:KEYNAME:` followed by the provider's output.
import { ciphers } from "./ciphers.ts";
import { covers, type EncryptionConfiguration, type EncryptionKey } from "./configuration.ts";

/** Converts the values of one resource. `storeKey` is the full key, such as `/registry/secrets/default/pin`. */
export interface Transformer {
  toStorage(storeKey: string, plaintext: Uint8Array): Uint8Array;
  /** `stale` means that a write would now use another key. @throws Error if no configured key reads the value */
  fromStorage(storeKey: string, stored: Uint8Array): { readonly value: Uint8Array; readonly stale: boolean };
}

const marker = Buffer.from("k8s:enc:");
const identity: EncryptionKey = { provider: "identity" };

/** The transformer of a resource. Without a matching rule it stores plaintext. */
export function transformerFor(
  configuration: EncryptionConfiguration | undefined,
  { group, resource }: { readonly group: string; readonly resource: string },
): Transformer {
  const rules = configuration?.rules ?? [];
  const pattern = rules
    .flatMap((rule) => rule.resources)
    .find((candidate) => covers(candidate, `${resource}.${group}`));
  const keys =
    pattern === undefined
      ? [identity]
      : rules.filter((rule) => rule.resources.includes(pattern)).flatMap((rule) => rule.keys);
  const [primary = identity] = keys;
  return {
    toStorage: (storeKey, plaintext) =>
      primary.provider === "identity"
        ? plaintext
        : Buffer.concat([prefixOf(primary), ...ciphers[primary.provider].encrypt(primary.secret, plaintext, storeKey)]),
    fromStorage: (storeKey, stored) => decrypt(keys, storeKey, stored),
  };
}

/** Decrypts with any key of the configuration; plaintext is returned as it is. @throws Error naming the needed key */
export function decryptValue(configuration: EncryptionConfiguration, storeKey: string, stored: Uint8Array): Uint8Array {
  return decrypt([identity, ...configuration.rules.flatMap((rule) => rule.keys)], storeKey, stored).value;
}

/** The provider and key that a stored value names; undefined for plaintext. */
export function encryptionOf(stored: Uint8Array): { readonly provider: string; readonly keyName: string } | undefined {
  if (!startsWith(stored, marker)) return undefined;
  const [provider = "", , keyName = ""] = Buffer.from(stored.subarray(marker.length, 256)).toString().split(":");
  return { provider, keyName };
}

function decrypt(
  keys: readonly EncryptionKey[],
  storeKey: string,
  stored: Uint8Array,
): ReturnType<Transformer["fromStorage"]> {
  const used = encryptionOf(stored);
  if (used === undefined) {
    const index = keys.findIndex((key) => key.provider === "identity");
    if (index < 0)
      throw new Error(
        'the value is not encrypted; add "identity: {}" as the last provider of the EncryptionConfiguration',
      );
    return { value: stored, stale: index > 0 };
  }
  let problem = "add that key to the EncryptionConfiguration";
  for (const [index, key] of keys.entries()) {
    if (key.provider === "identity") continue;
    const prefix = prefixOf(key);
    if (!startsWith(stored, prefix)) continue;
    try {
      return {
        value: ciphers[key.provider].decrypt(key.secret, stored.subarray(prefix.length), storeKey),
        stale: index > 0,
      };
    } catch {
      problem = "the configured key of that name is wrong, or the value is damaged";
    }
  }
  throw new Error(`the value is encrypted with ${used.provider} key ${JSON.stringify(used.keyName)}; ${problem}`);
}

function prefixOf(key: { readonly provider: string; readonly name: string }): Uint8Array {
  return Buffer.from(`k8s:enc:${key.provider}:v1:${key.name}:`);
}

function startsWith(bytes: Uint8Array, prefix: Uint8Array): boolean {
  return prefix.every((byte, index) => bytes[index] === byte);
}
