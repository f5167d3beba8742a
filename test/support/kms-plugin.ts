// A KMS v2 plugin in the test's own process, whose key can be replaced or lost.
import { randomBytes } from "node:crypto";
import { kmsMethods } from "@triarch/encryption";
import { handle, serveGrpc, type GrpcServer } from "@triarch/grpc";

export class TestKmsPlugin {
  readonly endpoint: string;
  /** The last one encrypts. */
  keyIds = ["first"];
  readonly #socket: string;
  readonly #plaintexts = new Map<string, Uint8Array>();
  #server: GrpcServer | undefined;

  constructor(socket: string) {
    this.#socket = socket;
    this.endpoint = `unix://${socket}`;
  }

  async start(): Promise<void> {
    this.#server = await serveGrpc(this.#socket, [
      handle(kmsMethods.status, () => ({ version: "v2", healthz: "ok", keyId: this.keyIds.at(-1) })),
      handle(kmsMethods.encrypt, ({ plaintext }) => {
        const [ciphertext, value] = [randomBytes(16), randomBytes(16)];
        this.#plaintexts.set([...ciphertext, ...value].join(), plaintext);
        return { ciphertext, keyId: this.keyIds.at(-1), annotations: [{ key: "part.kms.test", value }] };
      }),
      handle(kmsMethods.decrypt, ({ ciphertext, keyId, annotations }) => {
        if (!this.keyIds.includes(keyId)) throw new Error("no such key");
        return { plaintext: this.#plaintexts.get([...ciphertext, ...(annotations[0]?.value ?? [])].join()) };
      }),
    ]);
  }

  async stop(): Promise<void> {
    await this.#server?.close();
    this.#server = undefined;
  }
}

/** An EncryptionConfiguration for Secrets. @param before providers that come first */
export function kmsConfiguration(endpoint: string, ...before: readonly object[]): string {
  const providers = [
    ...before,
    { kms: { apiVersion: "v2", name: "vault", endpoint, timeout: "20s" } },
    { identity: {} },
  ];
  return JSON.stringify({
    apiVersion: "apiserver.config.k8s.io/v1",
    kind: "EncryptionConfiguration",
    resources: [{ resources: ["secrets"], providers }],
  });
}
