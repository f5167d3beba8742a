// Kubernetes' KMS v2 format: `k8s:enc:kms:v2:NAME:` and a protobuf message. That holds a seed, which the plugin has
// encrypted, and the value under AES-GCM with a key that is derived from the seed and 32 random bytes.
import { createHmac, hash, randomBytes } from "node:crypto";
import { field, message } from "@triarch/protobuf";
import { ciphers } from "../ciphers.ts";
import type { KmsProvider } from "../configuration.ts";

export const annotation = message({ key: field.string(1), value: field.bytes(2) });
const encryptedObject = message({
  data: field.bytes(1),
  keyId: field.string(2),
  ciphertext: field.bytes(3),
  annotations: field.list(4, annotation),
  sourceType: field.integer(5),
});

/** Before Kubernetes 1.29, the plugin encrypted the key itself. */
const sourceTypes = { key: 0, seed: 1 } as const;
const infoBytes = 32;

/** A seed as the plugin has encrypted it. */
export interface WrappedSeed {
  readonly keyId: string;
  readonly ciphertext: Uint8Array;
  readonly annotations: readonly { readonly key: string; readonly value: Uint8Array }[];
}

export interface Seed {
  readonly secret: Uint8Array;
  readonly wrapped: WrappedSeed;
}

export interface Envelope extends WrappedSeed {
  readonly data: Uint8Array;
  readonly sourceType: number;
}

/** The seeds of a transformer, which cannot wait for a promise. */
export interface KmsSeeds {
  /** @throws KmsError */
  forWriting(provider: KmsProvider): Seed;
  /** @throws KmsError */
  unwrapped(provider: KmsProvider, wrapped: WrappedSeed): Uint8Array;
  /** The key that the plugin now encrypts with, if that is known. */
  keyId(provider: KmsProvider): string | undefined;
}

/** A plugin does not respond, or has rejected a request. */
export class KmsError extends Error {
  override readonly name = "KmsError";
  readonly code = "kmsUnavailable";
}

export function sealEnvelope(
  name: string,
  { secret, wrapped }: Seed,
  storeKey: string,
  plaintext: Uint8Array,
): Uint8Array {
  const info = randomBytes(infoBytes);
  const data = Buffer.concat([info, ...ciphers.aesgcm.encrypt(derivedKey(secret, info), plaintext, storeKey)]);
  return Buffer.concat([prefixOf(name), encryptedObject.encode({ ...wrapped, data, sourceType: sourceTypes.seed })]);
}

/** @returns undefined if the value is not of this provider, or is malformed */
export function parseEnvelope(name: string, stored: Uint8Array): Envelope | undefined {
  const prefix = prefixOf(name);
  if (!prefix.equals(stored.subarray(0, prefix.length))) return undefined;
  try {
    const envelope = encryptedObject.decode(stored.subarray(prefix.length));
    return Object.values<number>(sourceTypes).includes(envelope.sourceType) ? envelope : undefined;
  } catch {
    return undefined;
  }
}

/** @throws Error if the value is damaged or belongs to another store key */
export function openEnvelope({ data, sourceType }: Envelope, secret: Uint8Array, storeKey: string): Uint8Array {
  if (sourceType === sourceTypes.key) return ciphers.aesgcm.decrypt(secret, data, storeKey);
  return ciphers.aesgcm.decrypt(derivedKey(secret, data.subarray(0, infoBytes)), data.subarray(infoBytes), storeKey);
}

/** A copy that does not keep the stored value alive. Go writes the annotations in any order. */
export function wrappedSeedOf({ keyId, ciphertext, annotations }: WrappedSeed): WrappedSeed {
  const sorted = annotations.toSorted((left, right) => (left.key < right.key ? -1 : 1));
  return {
    keyId,
    ciphertext: new Uint8Array(ciphertext),
    annotations: sorted.map(({ key, value }) => ({ key, value: new Uint8Array(value) })),
  };
}

export function seedId(wrapped: WrappedSeed): string {
  return hash("sha256", encryptedObject.encode(wrappedSeedOf(wrapped)), "base64");
}

/** HKDF-Expand of RFC 5869 for one block. Node's `hkdf` always extracts first. */
function derivedKey(secret: Uint8Array, info: Uint8Array): Uint8Array {
  return createHmac("sha256", secret).update(info).update(Uint8Array.of(1)).digest();
}

function prefixOf(name: string): Buffer {
  return Buffer.from(`k8s:enc:kms:v2:${name}:`);
}
