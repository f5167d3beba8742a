// What `spawn` returns: the parent's view of a process.
import { EventEmitter } from "node:events";
import { Readable, Writable } from "node:stream";
import type { Writer } from "../disk/descriptor-table.ts";
import type { Task } from "../time/task.ts";
import type { SimulatedProcess } from "./process.ts";
import { executableOf } from "./program.ts";

/** The thread that starts a process or another thread. */
export interface Starter {
  readonly owner: SimulatedProcess;
  readonly task: Task;
  readonly env: NodeJS.ProcessEnv;
}

export interface SpawnOptions {
  readonly stdio?: readonly ("ignore" | "pipe" | number)[];
  readonly env?: NodeJS.ProcessEnv;
  readonly signal?: AbortSignal;
  readonly timeout?: number;
  readonly killSignal?: NodeJS.Signals;
}

export class Child extends EventEmitter {
  readonly stdin = new Writable({
    write: (chunk: Buffer, _encoding, done) => done(void this.#input(chunk)),
    final: (done) => done(void this.#input(null)),
  });
  readonly stdout = new Readable({ read: () => undefined });
  readonly stderr = new Readable({ read: () => undefined });
  exitCode: number | null = null;
  signalCode: NodeJS.Signals | null = null;
  readonly #task: Task;
  readonly #process: SimulatedProcess | undefined;

  constructor({ owner, task, env }: Starter, file: string, args: readonly string[], options: SpawnOptions) {
    super();
    this.#task = task;
    if (task.hasEnded) return;
    const { stdio: [input = "pipe", output = "pipe", errors = "pipe"] = [], killSignal = "SIGTERM" } = options;
    const writer = (target: typeof output, pipe: Readable): Writer => {
      if (typeof target === "number") return owner.descriptors.writerOf(target);
      return (text) => void (target === "pipe" && task.after(0, () => pipe.push(text)));
    };
    // The parent waits until the child has opened its executable.
    owner.diskOf(task).blockOn([executableOf(file)]);
    try {
      this.#process = owner.computer.start({
        file,
        args,
        parent: owner,
        env: options.env ?? env,
        stdout: writer(output, this.stdout),
        stderr: writer(errors, this.stderr),
        onExit: (code, signal) =>
          task.after(0, () => this.#finish(() => this.emit("exit", code, signal), code, signal)),
      });
    } catch (error) {
      task.after(0, () => this.#finish(() => this.emit("error", error), -2, null));
      return;
    }
    if (task.isBlocked) holdBack(this.#process, task);
    if (input === "ignore") this.#input(null);
    const timer = options.timeout === undefined ? undefined : task.after(options.timeout, () => this.kill(killSignal));
    const abort = (): void => {
      this.kill(killSignal);
      this.emit(
        "error",
        Object.assign(new Error("The operation was aborted"), { name: "AbortError", code: "ABORT_ERR" }),
      );
    };
    options.signal?.addEventListener("abort", abort, { once: true });
    this.once("exit", () => {
      timer?.cancel();
      options.signal?.removeEventListener("abort", abort);
    });
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  kill(signal: NodeJS.Signals = "SIGTERM"): boolean {
    if (!this.#task.hasEnded) this.#task.effect(() => this.#process?.signal(signal));
    return this.#process !== undefined;
  }

  unref(): void {}

  #input(chunk: Buffer | null): void {
    this.#task.effect(() => this.#process?.mainTask.after(0, () => this.#process?.stdin.push(chunk)));
  }

  /** The pipes end before "close". */
  #finish(report: () => void, code: number | null, signal: NodeJS.Signals | null): void {
    this.exitCode = code;
    this.signalCode = signal;
    this.stdout.push(null);
    this.stderr.push(null);
    this.#task.after(0, () => this.emit("close", code, signal));
    report();
  }
}

/** The child of a blocked thread runs only if that thread resumes. */
function holdBack(child: SimulatedProcess, parent: Task): void {
  const withdrawCleanUp = parent.onEnd(() => child.signal("SIGKILL"));
  parent.effect(withdrawCleanUp);
  parent.effect(child.mainTask.block());
}
