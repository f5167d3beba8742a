// Runs a command in its own process group, so that killing it also kills its children.
import { spawn, type ChildProcess } from "node:child_process";
import { Writable } from "node:stream";

export interface GroupOptions {
  readonly cwd: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Gives the command a pipe as descriptor 3. */
  readonly hasRequests?: boolean;
}

export interface WaitOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly onStdout?: (text: string) => void;
  /** Ends the wait, with exit code 0, when stdout ends with this. The command continues. */
  readonly readyLine?: string;
}

export interface GroupResult {
  /** -1 when it could not be started or was killed. */
  readonly exitCode: number;
  /** Interleaved stdout and stderr. The middle of a very long output is dropped. */
  readonly output: string;
  readonly timedOut: boolean;
}

/** Characters kept of the beginning and of the end of a command's output. */
const keptCharacters = 2 * 1024 * 1024;
/** Time between SIGTERM and SIGKILL. */
const killAfterMs = 10_000;

export class ProcessGroup {
  readonly #child: ChildProcess;
  readonly #exitCode: Promise<number>;
  #hasExited = false;
  #head = "";
  #tail = "";

  constructor([file = "", ...args]: readonly string[], { cwd, env, hasRequests }: GroupOptions) {
    this.#child = spawn(file, args, {
      cwd,
      env: { ...process.env, ...env },
      stdio: ["ignore", "pipe", "pipe", hasRequests === true ? "pipe" : "ignore"],
      detached: true,
    });
    for (const stream of [this.#child.stdout, this.#child.stderr])
      stream?.setEncoding("utf8").on("data", (text: string) => this.#keep(text));
    // The exit code reports a command that has closed its end.
    this.#requests?.on("error", () => undefined);
    this.#exitCode = new Promise<number>((resolve) => {
      this.#child.once("error", (error) => {
        this.#keep(error.message);
        resolve(-1);
      });
      this.#child.once("close", (code) => resolve(code ?? -1));
    }).finally(() => (this.#hasExited = true));
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  get hasExited(): boolean {
    return this.#hasExited;
  }

  get #requests(): Writable | undefined {
    const pipe = this.#child.stdio[3];
    return pipe instanceof Writable ? pipe : undefined;
  }

  send(request: string): void {
    this.#requests?.write(request);
  }

  endRequests(): void {
    this.#requests?.end();
  }

  /** Waits until the command exits or is ready. At the time limit and at `signal`, it ends the command. */
  async wait({ timeoutMs, signal, onStdout, readyLine }: WaitOptions): Promise<GroupResult> {
    const ready = Promise.withResolvers<number>();
    let lastText = "";
    const onData = (text: string): void => {
      onStdout?.(text);
      if (readyLine === undefined) return;
      lastText = `${lastText}${text}`.slice(-readyLine.length);
      if (lastText === readyLine && killTimer === undefined) ready.resolve(0);
    };
    let killTimer: NodeJS.Timeout | undefined;
    const end = (): void => {
      this.kill("SIGTERM");
      killTimer ??= setTimeout(() => this.kill("SIGKILL"), killAfterMs);
    };
    let timedOut = false;
    const timer = setTimeout(() => {
      timedOut = true;
      end();
    }, timeoutMs);
    this.#child.stdout?.on("data", onData);
    signal.addEventListener("abort", end, { once: true });
    const exitCode = await Promise.race([this.#exitCode, ready.promise]);
    clearTimeout(timer);
    clearTimeout(killTimer);
    signal.removeEventListener("abort", end);
    this.#child.stdout?.off("data", onData);
    return { exitCode, output: this.#takeOutput(), timedOut };
  }

  kill(name: NodeJS.Signals): void {
    if (this.#child.pid === undefined) return;
    try {
      process.kill(-this.#child.pid, name);
    } catch {
      // The group has already exited.
    }
  }

  #keep(text: string): void {
    if (this.#head.length < keptCharacters) this.#head += text;
    else this.#tail = `${this.#tail}${text}`.slice(-keptCharacters);
  }

  #takeOutput(): string {
    const output = this.#tail === "" ? this.#head : `${this.#head}\n[...]\n${this.#tail}`;
    [this.#head, this.#tail] = ["", ""];
    return output;
  }
}

/** Runs a command until it exits, times out or `signal` aborts, and then kills the children that outlive it. */
export async function runGroup(command: readonly string[], options: GroupOptions & WaitOptions): Promise<GroupResult> {
  if (options.signal.aborted) return { exitCode: -1, output: "interrupted", timedOut: false };
  const group = new ProcessGroup(command, options);
  const result = await group.wait(options);
  group.kill("SIGKILL");
  return result;
}
