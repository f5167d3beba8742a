// The thread that calls a plugin for `BlockingSeeds`.
import { type MessagePort, parentPort } from "node:worker_threads";
import { assertDefined, messageOf } from "@triarch/base";
import type { KmsProvider } from "../configuration.ts";
import type { WrappedSeed } from "./envelope.ts";
import { newSeed, unwrapSeed } from "./plugin-client.ts";

export interface SeedRequest {
  readonly provider: KmsProvider;
  /** Undefined requests a new seed. */
  readonly wrapped: WrappedSeed | undefined;
  readonly port: MessagePort;
  readonly done: Int32Array;
}

assertDefined(parentPort, "kms-worker.ts runs only as a worker thread").on(
  "message",
  (request: SeedRequest) => void respond(request),
);

async function respond({ provider, wrapped, port, done }: SeedRequest): Promise<void> {
  try {
    port.postMessage(
      wrapped === undefined ? await newSeed(provider) : { wrapped, secret: await unwrapSeed(provider, wrapped) },
    );
  } catch (error) {
    port.postMessage(messageOf(error));
  }
  Atomics.store(done, 0, 1);
  Atomics.notify(done, 0);
}
