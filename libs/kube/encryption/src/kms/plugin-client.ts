// The three calls of a KMS v2 plugin. Each throws a KmsError that names the plugin.
import { randomBytes, randomUUID } from "node:crypto";
import { messageOf } from "@triarch/base";
import { method, socketClient, type GrpcClient } from "@triarch/grpc";
import { field, message } from "@triarch/protobuf";
import type { KmsProvider } from "../configuration.ts";
import { annotation, KmsError, type Seed, type WrappedSeed, wrappedSeedOf } from "./envelope.ts";

const service = "/v2.KeyManagementService";

export const kmsMethods = {
  status: method(
    `${service}/Status`,
    message({}),
    message({ version: field.string(1), healthz: field.string(2), keyId: field.string(3) }),
  ),
  encrypt: method(
    `${service}/Encrypt`,
    message({ plaintext: field.bytes(1), uid: field.string(2) }),
    message({ ciphertext: field.bytes(1), keyId: field.string(2), annotations: field.list(3, annotation) }),
  ),
  decrypt: method(
    `${service}/Decrypt`,
    message({
      ciphertext: field.bytes(1),
      uid: field.string(2),
      keyId: field.string(3),
      annotations: field.list(4, annotation),
    }),
    message({ plaintext: field.bytes(1) }),
  ),
};

/** kube-apiserver reads no value beyond these. */
const fieldBytesMax = 1024;
const annotationsBytesMax = 32 * 1024;

/** @returns the id of the key that it now encrypts with */
export function readKeyId(provider: KmsProvider): Promise<string> {
  return withPlugin(provider, "is down", async (client) => {
    const { version, healthz, keyId } = await client.call(kmsMethods.status, {}, provider);
    if (version !== "v2" && version !== "v2beta1")
      throw new Error(`it has the API version ${JSON.stringify(version)}, not v2`);
    if (healthz !== "ok") throw new Error(`it reports ${JSON.stringify(healthz)}`);
    return keyId;
  });
}

/** The seed is decrypted once before it is used, since a plugin that only encrypts would lose every later write. */
export async function newSeed(provider: KmsProvider): Promise<Seed> {
  const secret = randomBytes(32);
  return withPlugin(provider, "cannot encrypt", async (client) => {
    const wrapped = wrappedSeedOf(
      await client.call(kmsMethods.encrypt, { plaintext: secret, uid: randomUUID() }, provider),
    );
    const sizes = [wrapped.ciphertext.length, Buffer.byteLength(wrapped.keyId)];
    const annotationsBytes = wrapped.annotations.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    if (sizes.some((size) => size === 0 || size > fieldBytesMax) || annotationsBytes > annotationsBytesMax)
      throw new Error("a field of its response is empty or too large");
    const { plaintext } = await client.call(kmsMethods.decrypt, { ...wrapped, uid: randomUUID() }, provider);
    if (!secret.equals(plaintext)) throw new Error("it does not decrypt what it has encrypted");
    return { secret, wrapped };
  });
}

export function unwrapSeed(provider: KmsProvider, wrapped: WrappedSeed): Promise<Uint8Array> {
  return withPlugin(provider, `cannot decrypt with the key ${JSON.stringify(wrapped.keyId)}`, async (client) => {
    const { plaintext } = await client.call(kmsMethods.decrypt, { ...wrapped, uid: randomUUID() }, provider);
    if (plaintext.length === 0) throw new Error("its response is empty");
    return new Uint8Array(plaintext);
  });
}

/** Calls are rare, so each has a connection of its own, and none waits on that of a plugin that has hung. */
async function withPlugin<T>(
  { name, endpoint }: KmsProvider,
  failure: string,
  use: (client: GrpcClient) => Promise<T>,
): Promise<T> {
  const client = socketClient(endpoint.slice("unix://".length).replace(/^\/@/, "\0"));
  try {
    return await use(client);
  } catch (cause) {
    throw new KmsError(`the KMS plugin ${name} at ${endpoint} ${failure}: ${messageOf(cause).slice(0, 300)}`, {
      cause,
    });
  } finally {
    client.close();
  }
}
