// Calls `Transfers` on a thread that starts with the first call. Its callers bound the calls in flight.
import type { Worker } from "node:worker_threads";
import type { Platform } from "@triarch/platform";
import { BackupError } from "../io/errors.ts";
import type { Transfers } from "./transfers.ts";

/** A join or a rotation changes the recovery file several times in a row, and a start costs far more than such a call. */
const lingerMs = 15_000;

export interface TransferRequest {
  readonly id: number;
  readonly method: keyof Transfers;
  readonly args: readonly unknown[];
}

export interface TransferResponse {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: string;
}

export class TransferThread {
  readonly #platform: Platform;
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  #worker: Worker | undefined;
  #nextId = 0;
  #calledAtMs = -Infinity;
  #isClosed = false;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** @throws BackupError */
  call<Method extends keyof Transfers>(
    method: Method,
    ...args: Parameters<Transfers[Method]>
  ): Promise<Awaited<ReturnType<Transfers[Method]>>> {
    const response = Promise.withResolvers<Awaited<ReturnType<Transfers[Method]>>>();
    if (this.#isClosed) return Promise.reject(new BackupError("backups are stopping"));
    this.#calledAtMs = this.#platform.clock.monotonicMs();
    const id = this.#nextId++;
    this.#pending.set(id, response as PromiseWithResolvers<unknown>);
    this.#worker ??= this.#start();
    this.#worker.postMessage({ id, method, args } satisfies TransferRequest);
    return response.promise;
  }

  /** Frees the thread's memory unless a call is in flight or was recent. The next call starts it again. */
  async release(): Promise<void> {
    const isIdle = this.#pending.size === 0 && this.#platform.clock.monotonicMs() - this.#calledAtMs >= lingerMs;
    if (isIdle) await this.#stop("the transfer thread was released");
  }

  /** Fails the calls in flight. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#stop("backups are stopping");
  }

  #start(): Worker {
    const module = import.meta.url.endsWith(".ts") ? "./transfer-worker.ts" : "./transfer-worker.js";
    const worker = this.#platform.threads.start(new URL(module, import.meta.url), {
      name: "backup-transfer",
      resourceLimits: { maxYoungGenerationSizeMb: 6 },
    });
    worker.on("message", ({ id, result, error }: TransferResponse) => {
      if (error === undefined) this.#pending.get(id)?.resolve(result);
      else this.#pending.get(id)?.reject(new BackupError(error));
      this.#pending.delete(id);
    });
    const fail = (reason: string): void => {
      if (this.#worker === worker) void this.#stop(`the transfer thread failed: ${reason}`);
    };
    return worker.on("error", (error) => fail(String(error))).on("exit", (code) => fail(`exit code ${code}`));
  }

  async #stop(reason: string): Promise<void> {
    const [worker, calls] = [this.#worker, [...this.#pending.values()]];
    this.#worker = undefined;
    this.#pending.clear();
    // A caller that cleans up after a failure must not race with the thread.
    await worker?.terminate();
    for (const call of calls) call.reject(new BackupError(reason));
  }
}
