// Keys, nonces and signatures come from node:crypto, not from a platform. Their values decide the length of a certificate
// and of a compressed file, and so the number of reads and writes. While a world runs, they come from its seed.
import crypto, { type KeyObject, type webcrypto } from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import { promisify } from "node:util";
import { p256 } from "@noble/curves/nist.js";
import { assert, assertDefined, seededRng } from "@triarch/base";
import { cachingCreatePrivateKey, cachingX509Certificate } from "./parsed-pems.ts";
import { seededRandom } from "./random.ts";

type Data = ArrayBuffer | ArrayBufferView;

/** PKCS#8, up to the key's 32 bytes. */
const keyPrefixes = {
  ec: Buffer.from("3041020100301306072a8648ce3d020106082a8648ce3d030107042730250201010420", "hex"),
  x25519: Buffer.from("302e020100300506032b656e04220420", "hex"),
};
const keyBytes = 32;
const getRandomValues = crypto.webcrypto.getRandomValues.bind(crypto.webcrypto);

/** Replaces the whole thread's functions until it is disposed of. It models P-256 and X25519, and throws for other keys. */
export function seedCrypto(seed: number): Disposable {
  const random = seededRandom(seededRng(~seed));
  const bytes = (count: number): Buffer => random.bytes(count);
  const restore = new DisposableStack();
  const replace = (owner: object, name: string, value: unknown): void => void restore.use(replaced(owner, name, value));
  const generate = (type: string, { namedCurve = "P-256" } = {}): Record<"privateKey" | "publicKey", KeyObject> => {
    assert((type === "ec" && namedCurve === "P-256") || type === "x25519", "the type of key is modelled");
    const key = Buffer.concat([keyPrefixes[type], bytes(keyBytes)]);
    const privateKey = crypto.createPrivateKey({ key, format: "der", type: "pkcs8" });
    return { privateKey, publicKey: crypto.createPublicKey(privateKey) };
  };
  const { subtle } = crypto.webcrypto;
  const signOther = subtle.sign.bind(subtle);

  restore.defer(syncBuiltinESMExports);
  replace(crypto, "X509Certificate", cachingX509Certificate);
  replace(crypto, "createPrivateKey", cachingCreatePrivateKey);
  replace(crypto, "randomBytes", bytes);
  replace(crypto.webcrypto, "getRandomValues", (target: ArrayBufferView) => {
    bytesOf(target).set(bytes(target.byteLength));
    return target;
  });
  replace(crypto, "generateKeyPairSync", generate);
  replace(
    crypto,
    "generateKeyPair",
    Object.assign(() => assert(false, "generateKeyPair is promisified"), {
      [promisify.custom]: async (...args: Parameters<typeof generate>) => generate(...args),
    }),
  );
  replace(crypto, "sign", (_hash: string, data: Data, keyPem: string) =>
    Buffer.from(signWithoutNonce(crypto.createPrivateKey(keyPem), data, "der")),
  );
  replace(subtle, "sign", async (algorithm: webcrypto.AlgorithmIdentifier, key: webcrypto.CryptoKey, data: Data) =>
    key.algorithm.name === "ECDSA"
      ? Uint8Array.from(signWithoutNonce(crypto.KeyObject.from(key), data, "compact")).buffer
      : signOther(algorithm, key, Uint8Array.from(bytesOf(data))),
  );
  syncBuiltinESMExports();
  return restore;
}

/** ECDSA with SHA-256, by RFC 6979. */
function signWithoutNonce(key: KeyObject, data: Data, format: "der" | "compact"): Uint8Array {
  const { crv, d } = key.export({ format: "jwk" });
  assert(crv === "P-256", "the type of key is modelled");
  // The library blinds its arithmetic, and draws more for a thread's first signature. That must not shift the seeded values.
  using _unseeded = replaced(crypto.webcrypto, "getRandomValues", getRandomValues);
  return p256.sign(bytesOf(data), Buffer.from(assertDefined(d, "the key is private"), "base64url"), { format });
}

function replaced(owner: object, name: string, value: unknown): Disposable {
  const original = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { value, configurable: true, writable: true, enumerable: true });
  return {
    [Symbol.dispose]() {
      if (original === undefined) Reflect.deleteProperty(owner, name);
      else Object.defineProperty(owner, name, original);
    },
  };
}

function bytesOf(data: Data): Uint8Array {
  return ArrayBuffer.isView(data)
    ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
    : new Uint8Array(data);
}
