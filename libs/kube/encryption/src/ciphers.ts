// Kubernetes' three local providers. Each output is a random nonce followed by the ciphertext.
import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";
import { xsalsa20poly1305 } from "@noble/ciphers/salsa.js";

/** The providers that encrypt. */
export type CipherName = "aescbc" | "aesgcm" | "secretbox";

interface Cipher {
  readonly keyLengths: readonly number[];
  encrypt(secret: Uint8Array, plaintext: Uint8Array, storeKey: string): Uint8Array[];
  decrypt(secret: Uint8Array, data: Uint8Array, storeKey: string): Uint8Array;
}

const aescbc: Cipher = {
  keyLengths: [16, 24, 32],
  encrypt: (secret, plaintext) => {
    const iv = randomBytes(16);
    const cipher = createCipheriv(`aes-${keyBits(secret)}-cbc`, secret, iv);
    return [iv, cipher.update(plaintext), cipher.final()];
  },
  decrypt: (secret, data) => {
    const cipher = createDecipheriv(`aes-${keyBits(secret)}-cbc`, secret, data.subarray(0, 16));
    return Buffer.concat([cipher.update(data.subarray(16)), cipher.final()]);
  },
};

/** The store key is authenticated, so a value cannot be moved to another object. */
const aesgcm: Cipher = {
  keyLengths: [16, 24, 32],
  encrypt: (secret, plaintext, storeKey) => {
    const nonce = randomBytes(12);
    const cipher = createCipheriv(`aes-${keyBits(secret)}-gcm`, secret, nonce).setAAD(Buffer.from(storeKey));
    return [nonce, cipher.update(plaintext), cipher.final(), cipher.getAuthTag()];
  },
  decrypt: (secret, data, storeKey) => {
    const cipher = createDecipheriv(`aes-${keyBits(secret)}-gcm`, secret, data.subarray(0, 12), { authTagLength: 16 });
    cipher.setAAD(Buffer.from(storeKey)).setAuthTag(data.subarray(-16));
    return Buffer.concat([cipher.update(data.subarray(12, -16)), cipher.final()]);
  },
};

const secretbox: Cipher = {
  keyLengths: [32],
  encrypt: (secret, plaintext) => {
    const nonce = randomBytes(24);
    return [nonce, xsalsa20poly1305(secret, nonce).encrypt(plaintext)];
  },
  decrypt: (secret, data) => xsalsa20poly1305(secret, data.subarray(0, 24)).decrypt(data.subarray(24)),
};

/** The providers by their name in the configuration and in stored values. */
export const ciphers: Readonly<Record<CipherName, Cipher>> = { aescbc, aesgcm, secretbox };

function keyBits(secret: Uint8Array): 128 | 192 | 256 {
  return (secret.length * 8) as 128 | 192 | 256;
}
