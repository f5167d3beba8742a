// A worker thread that starts with its first job and exits when it is idle, and the queue in front of it.
import type { Worker } from "node:worker_threads";
import { serviceUnavailable, StatusError, tooManyRequests } from "@triarch/apimachinery";
import type { Platform, PlatformTimer } from "@triarch/platform";
import { Channel, ChannelClosed } from "./channel.ts";
import type { WorkerCalls } from "./protocol.ts";

/** Jobs overlap because they wait for webhooks and the store. One user cannot take every place. */
const runningMax = 8;
const runningPerUserMax = 2;
const idleTimeoutMs = 10_000;
const resourceLimits = { maxYoungGenerationSizeMb: 48, maxOldGenerationSizeMb: 1_024 };

/** The thread ran out of memory while this was its only job. */
export class OutOfMemory extends Error {
  override readonly name = "OutOfMemory";
}

interface Started {
  readonly worker: Worker;
  /** Resolves when the thread has exited, to the reason. */
  readonly exited: Promise<unknown>;
}

export class JobThread {
  readonly #platform: Platform;
  readonly #name: string;
  readonly #waitingPerUserMax: number;
  /** In the order in which the users get their next place. */
  readonly #waiting = new Map<string, (() => void)[]>();
  readonly #running: string[] = [];
  #started: Started | undefined;
  #idle: PlatformTimer | undefined;
  #isClosed = false;

  constructor(platform: Platform, name: string, waitingPerUserMax: number) {
    this.#platform = platform;
    this.#name = name;
    this.#waitingPerUserMax = waitingPerUserMax;
  }

  /** @throws StatusError 429 | 503; OutOfMemory; what `job` throws */
  async run<T>(user: string, job: (worker: Channel<WorkerCalls>) => Promise<T>): Promise<T> {
    const queue = this.#waiting.get(user) ?? [];
    if (queue.length >= this.#waitingPerUserMax)
      throw new StatusError(tooManyRequests("too many requests for large objects are waiting; retry later"));
    this.#idle?.cancel();
    const admitted = new Promise<void>((resolve) => queue.push(resolve));
    this.#waiting.set(user, queue);
    this.#admitNext();
    await admitted;
    try {
      return await this.#onThread(job);
    } finally {
      this.#running.splice(this.#running.indexOf(user), 1);
      this.#admitNext();
      if (this.#running.length === 0)
        this.#idle = this.#platform.timers.after(idleTimeoutMs, () => void this.#stop()).unref();
    }
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#stop();
  }

  #admitNext(): void {
    if (this.#running.length >= runningMax) return;
    for (const [user, queue] of this.#waiting) {
      if (this.#running.filter((other) => other === user).length >= runningPerUserMax) continue;
      this.#running.push(user);
      queue.shift()?.();
      this.#waiting.delete(user);
      if (queue.length > 0) this.#waiting.set(user, queue);
      return;
    }
  }

  async #onThread<T>(job: (worker: Channel<WorkerCalls>) => Promise<T>): Promise<T> {
    if (this.#isClosed) throw new StatusError(serviceUnavailable("the server is stopping"));
    const { worker, exited } = (this.#started ??= this.#start());
    const { port1, port2 } = this.#platform.threads.channel();
    const channel = new Channel<WorkerCalls>(port1);
    const close = (): void => channel.close();
    worker.once("exit", close).postMessage(port2, [port2]);
    try {
      return await job(channel);
    } catch (error) {
      throw error instanceof ChannelClosed ? await exited : error;
    } finally {
      worker.off("exit", close);
      close();
    }
  }

  #start(): Started {
    const module = import.meta.url.endsWith(".ts") ? "./large-object-worker.ts" : "./large-object-worker.js";
    const worker = this.#platform.threads.start(new URL(module, import.meta.url), { name: this.#name, resourceLimits });
    worker.unref();
    const exited = new Promise((resolve) => {
      const end = (reason: Error): void => {
        if (this.#started?.worker === worker) this.#started = undefined;
        resolve(reason);
      };
      worker.on("error", (error: NodeJS.ErrnoException) => {
        const isOnlyCause = error.code === "ERR_WORKER_OUT_OF_MEMORY" && this.#running.length === 1;
        end(isOnlyCause ? new OutOfMemory(error.message) : error);
      });
      worker.once("exit", () => end(new Error(`the thread ${this.#name} has exited`)));
    });
    return { worker, exited };
  }

  async #stop(): Promise<void> {
    const started = this.#started;
    this.#started = undefined;
    await started?.worker.terminate();
  }
}
