// Seeds for a command that reads or edits a snapshot. Its rows pass through synchronous code, and have few distinct
// seeds, so it blocks while a thread calls the plugin.
import { MessageChannel, receiveMessageOnPort, Worker } from "node:worker_threads";
import type { KmsProvider } from "../configuration.ts";
import { KmsError, type KmsSeeds, type Seed, seedId, type WrappedSeed, wrappedSeedOf } from "./envelope.ts";
import type { SeedRequest } from "./kms-worker.ts";

/** At this size, the cache is emptied. */
const seedsMax = 10_000;
/** For the thread's start, on top of the provider's timeout. */
const marginMs = 30_000;
const idleTimeoutMs = 1_000;

export class BlockingSeeds implements KmsSeeds {
  /** A seed, or why there is none. */
  readonly #results = new Map<string, Seed | string>();
  #worker: Worker | undefined;

  forWriting(provider: KmsProvider): Seed {
    return this.#seed(provider, undefined);
  }

  unwrapped(provider: KmsProvider, wrapped: WrappedSeed): Uint8Array {
    return this.#seed(provider, wrappedSeedOf(wrapped)).secret;
  }

  keyId(): undefined {
    return undefined;
  }

  #seed(provider: KmsProvider, wrapped: WrappedSeed | undefined): Seed {
    const id = `${provider.name}:${wrapped === undefined ? "" : seedId(wrapped)}`;
    const result = this.#results.get(id) ?? this.#request(provider, wrapped);
    if (this.#results.size >= seedsMax) this.#results.clear();
    this.#results.set(id, result);
    if (typeof result === "string") throw new KmsError(`${result}; it must run on this machine`);
    return result;
  }

  #request(provider: KmsProvider, wrapped: WrappedSeed | undefined): Seed | string {
    const { port1, port2: port } = new MessageChannel();
    const done = new Int32Array(new SharedArrayBuffer(4));
    this.#worker ??= this.#start();
    this.#worker.postMessage({ provider, wrapped, port, done } satisfies SeedRequest, [port]);
    Atomics.wait(done, 0, 0, 2 * provider.timeoutMs + marginMs);
    const result = receiveMessageOnPort(port1)?.message as Seed | string | undefined;
    port1.close();
    return result ?? `the KMS plugin ${provider.name} was not reached in time`;
  }

  #start(): Worker {
    const module = import.meta.url.endsWith(".ts") ? "./kms-worker.ts" : "./kms-worker.js";
    const worker = new Worker(new URL(module, import.meta.url), { name: "kms" });
    worker.unref();
    const stop = (): void => {
      this.#worker = undefined;
      void worker.terminate();
    };
    setTimeout(stop, idleTimeoutMs).unref();
    return worker;
  }
}
