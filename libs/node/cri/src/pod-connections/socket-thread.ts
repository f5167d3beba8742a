// Makes sockets in other network namespaces, on a thread of its own. The main thread must never enter one, however briefly:
// /proc/PID/ns/net and /proc/net show its namespace to the thread pool and to other processes.
import { addAbortListener } from "node:events";
import type { BoundSocket } from "node:net";
import { Worker } from "node:worker_threads";
import type { SocketRequest, SocketResult } from "./socket-worker.ts";

const responseTimeoutMs = 30_000;

export class SocketThread {
  readonly #idleMs: number;
  /** The worker responds in order. */
  readonly #waiting: ((result: SocketResult) => void)[] = [];
  #worker: Worker | undefined;
  #timer: NodeJS.Timeout | undefined;

  /** The thread takes about 14 MB, so it starts with the first request and ends after `idleMs` without one. */
  constructor(idleMs: number) {
    this.#idleMs = idleMs;
  }

  /** @throws Error if the namespace cannot be entered, or the signal aborts */
  async bind(request: SocketRequest, signal: AbortSignal): Promise<BoundSocket> {
    signal.throwIfAborted();
    const worker = (this.#worker ??= this.#start());
    const { promise, resolve, reject } = Promise.withResolvers<BoundSocket>();
    using _abort = addAbortListener(signal, () => reject(signal.reason));
    this.#waiting.push((result) => {
      if (result instanceof Error) reject(result);
      else if (signal.aborted) result.close();
      else resolve(result);
    });
    if (this.#waiting.length === 1) this.#scheduleEnd(worker);
    worker.postMessage(request);
    return await promise;
  }

  #start(): Worker {
    const module = import.meta.url.endsWith(".ts") ? "./socket-worker.ts" : "./pod-socket-worker.js";
    const worker = new Worker(new URL(module, import.meta.url), { name: "pod sockets" });
    worker.on("error", (error: Error) => this.#end(worker, error)).once("exit", () => this.#end(worker));
    worker.on("message", (result: SocketResult) => {
      if (this.#worker !== worker) return result instanceof Error ? undefined : result.close();
      this.#waiting.shift()?.(result);
      this.#scheduleEnd(worker);
    });
    worker.unref();
    return worker;
  }

  /** The timer keeps the process alive only while a request waits. */
  #scheduleEnd(worker: Worker): void {
    const isIdle = this.#waiting.length === 0;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#end(worker), isIdle ? this.#idleMs : responseTimeoutMs);
    if (isIdle) this.#timer.unref();
  }

  /** The next request starts a new worker. */
  #end(worker: Worker, error = new Error("the thread that makes pods' sockets did not respond")): void {
    if (this.#worker !== worker) return;
    this.#worker = undefined;
    clearTimeout(this.#timer);
    for (const settle of this.#waiting.splice(0)) settle(error);
    void worker.terminate();
  }
}
