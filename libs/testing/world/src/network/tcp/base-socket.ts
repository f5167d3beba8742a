// The part of `net.Socket` that TCP and TLS sockets share.
import { Duplex } from "node:stream";
import type { Timer } from "@triarch/base";
import type { Task } from "../../time/task.ts";
import { codedError } from "../errors.ts";
import type { IpAddress } from "../kernel/addresses.ts";

export type Callback = (error?: Error | null) => void;
type Chunks = readonly { readonly chunk: Buffer | string; readonly encoding: BufferEncoding }[];

export abstract class BaseSocket extends Duplex {
  readonly task: Task;
  bytesRead = 0;
  bytesWritten = 0;
  timeout: number | undefined;
  #idleTimer: Timer | undefined;
  #activeAtMs = 0;

  constructor(task: Task, allowHalfOpen = false) {
    super({ allowHalfOpen, emitClose: false, decodeStrings: false });
    this.task = task;
  }

  abstract get connecting(): boolean;
  abstract get local(): IpAddress | undefined;
  abstract get remote(): IpAddress | undefined;
  abstract setKeepAlive(enable?: boolean, initialDelayMs?: number): this;
  abstract resetAndDestroy(): this;
  protected abstract send(data: Buffer, callback: Callback): void;
  protected abstract release(): void;

  get localAddress(): string | undefined {
    return this.local?.host;
  }

  get localPort(): number | undefined {
    return this.local?.port;
  }

  get remoteAddress(): string | undefined {
    return this.remote?.host;
  }

  get remotePort(): number | undefined {
    return this.remote?.port;
  }

  get remoteFamily(): string | undefined {
    return this.remote && "IPv4";
  }

  get pending(): boolean {
    return this.connecting || this.destroyed;
  }

  get readyState(): string {
    if (this.connecting) return "opening";
    if (this.readable) return this.writable ? "open" : "readOnly";
    return this.writable ? "writeOnly" : "closed";
  }

  address(): object {
    return this.local === undefined ? {} : { address: this.local.host, family: "IPv4", port: this.local.port };
  }

  setTimeout(timeoutMs: number, onTimeout?: () => void): this {
    if (this.destroyed) return this;
    this.timeout = timeoutMs;
    this.#idleTimer?.cancel();
    this.#idleTimer = undefined;
    this.markActive();
    if (onTimeout === undefined) return this;
    return timeoutMs === 0 ? this.off("timeout", onTimeout) : this.once("timeout", onTimeout);
  }

  /** Writes are never delayed. */
  setNoDelay(): this {
    return this;
  }

  /** A thread ends when its `main` returns, so it does not matter which sockets would keep it alive. */
  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once("finish", () => this.destroy());
  }

  override emit(event: string | symbol, ...args: unknown[]): boolean {
    return !this.task.hasEnded && super.emit(event, ...args);
  }

  override write(chunk: unknown, encoding?: BufferEncoding | Callback, callback?: Callback): boolean {
    if (this.task.hasEnded) return false;
    if (this.allowHalfOpen || !this.writableEnded || !this.readableEnded) {
      return super.write(chunk, encoding as BufferEncoding, callback);
    }
    const error = codedError("EPIPE", "This socket has been ended by the other party");
    const done = typeof encoding === "function" ? encoding : callback;
    if (done !== undefined) process.nextTick(done, error);
    this.destroy(error);
    return false;
  }

  override destroy(error?: Error): this {
    return this.task.hasEnded ? this : super.destroy(error);
  }

  /** The data is copied, because the caller may reuse its buffer after the callback. */
  override _writev(chunks: Chunks, callback: Callback): void {
    if (this.task.hasEnded) return;
    const data = Buffer.concat(
      chunks.map(({ chunk, encoding }) => (typeof chunk === "string" ? Buffer.from(chunk, encoding) : chunk)),
    );
    this.bytesWritten += data.length;
    this.markActive();
    this.send(data, callback);
  }

  /** As in Node, "close" follows "error" in a later phase of the event loop. */
  override _destroy(error: Error | null, callback: Callback): void {
    this.#idleTimer?.cancel();
    this.release();
    callback(error);
    setImmediate(() => this.emit("close", error !== null));
  }

  /** The constructor cannot do this, because an aborted signal destroys a socket whose subclass has no fields yet. */
  protected destroyOnAbort(signal: AbortSignal | undefined): void {
    if (signal === undefined) return;
    const abort = (): void => {
      const error = new Error("The operation was aborted", { cause: signal.reason });
      this.destroy(Object.assign(error, { name: "AbortError", code: "ABORT_ERR" }));
    };
    if (signal.aborted) return abort();
    signal.addEventListener("abort", abort, { once: true });
    this.once("close", () => signal.removeEventListener("abort", abort));
  }

  /** @returns whether the reader wants more */
  protected deliver(data: Buffer): boolean {
    this.bytesRead += data.length;
    this.markActive();
    return this.push(data);
  }

  /** The read emits "end" even if the socket has no reader. */
  protected deliverEnd(): void {
    this.push(null);
    this.read(0);
  }

  protected markActive(): void {
    if (this.timeout === undefined || this.timeout === 0) return;
    this.#activeAtMs = this.task.simulation.events.nowMs;
    if (this.#idleTimer === undefined) this.#awaitIdle(this.timeout);
  }

  /** Activity does not move the timer. It is checked when the timer fires, which takes fewer events. */
  #awaitIdle(delayMs: number): void {
    const activeAtMs = this.#activeAtMs;
    this.#idleTimer = this.task.after(delayMs, () => {
      this.#idleTimer = undefined;
      if (this.#activeAtMs === activeAtMs) return void this.emit("timeout");
      this.#awaitIdle(Math.max(0, this.#activeAtMs + (this.timeout ?? 0) - this.task.simulation.events.nowMs));
    });
  }
}
