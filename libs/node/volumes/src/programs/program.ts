// A program that works on a volume's files. A disk that hangs can make it unkillable, so an abort does not wait for its exit.
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import type { Readable, Writable } from "node:stream";
import { commandPath, signalGroup } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { VolumeError } from "./volume-error.ts";

export type Command = readonly [string, ...string[]];

export interface ProgramOptions {
  readonly signal: AbortSignal;
  /** What it does, as in "cannot …". */
  readonly purpose: string;
  /** It gets no other variables, except for `PATH` and the locale. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** Turns a line of its standard error into text for the operator. */
  readonly errorTextOf?: (line: string) => string;
}

/**
 * If it is killed while it starts, its child misses `--die-with-parent`, and hangs or runs on (bubblewrap issue 633).
 * So it leads a process group, which is killed whole.
 */
export const sandboxProgram = "bwrap";

const stderrLengthMax = 1_000;
const outputBytesMax = 64 * 2 ** 20;

/** Disposing it kills the program. */
export class Program implements Disposable {
  /** A shell command with which a script resolves `ready`. */
  static readonly readySignal = "echo >&2";
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly #platform: Platform;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #leadsGroup: boolean;
  readonly #options: ProgramOptions;
  readonly #exit = Promise.withResolvers<number>();
  readonly #ready = Promise.withResolvers<void>();
  #stderr = "";

  constructor(platform: Platform, [file, ...args]: Command, options: ProgramOptions) {
    options.signal.throwIfAborted();
    this.#platform = platform;
    this.#options = options;
    this.#leadsGroup = [file, ...args].includes(sandboxProgram);
    const env = { PATH: commandPath({ platform }), LC_ALL: "C", TZ: "UTC", ...options.env };
    const child = platform.programs.spawn(file, args, {
      stdio: ["pipe", "pipe", "pipe"],
      env,
      detached: this.#leadsGroup,
    });
    this.#child = child;
    this.stdin = child.stdin.on("error", () => undefined); // Its exit code says why it has stopped reading.
    this.stdout = child.stdout.on("error", () => undefined);
    child.stderr.on("data", (chunk: Buffer) => this.#note(chunk.toString()));
    child.on("error", (error) => {
      this.#note(`${error.message}; \`triarch doctor\` names the missing packages`);
      this.#exit.resolve(127);
    });
    child.once("close", (code) => {
      options.signal.removeEventListener("abort", this.#abort);
      this.#exit.resolve(code ?? 128);
    });
    options.signal.addEventListener("abort", this.#abort);
    this.#exit.promise.catch(() => undefined);
  }

  /** Resolves when it has started up, or failed to. @throws the signal's reason */
  async ready(): Promise<void> {
    await Promise.race([this.#ready.promise, this.#exit.promise]);
  }

  /** `stdout` must be read meanwhile. @throws the signal's reason */
  exitCode(): Promise<number> {
    return this.#exit.promise;
  }

  /** As `exitCode`. @throws VolumeError "program" unless the code is one of those given */
  async succeeded(codes: readonly number[] = [0]): Promise<void> {
    const code = await this.#exit.promise;
    if (codes.includes(code)) return;
    const lines = this.#stderr.trim().split("\n").slice(-3);
    const cause = lines.map(this.#options.errorTextOf ?? String).join("; ") || `exit code ${code}`;
    throw new VolumeError("program", `cannot ${this.#options.purpose}: ${cause}`);
  }

  /** Ends its input. @returns all of its output. @throws as `succeeded` */
  async finish(input?: string | Uint8Array, codes?: readonly number[]): Promise<Buffer> {
    this.stdin.end(input);
    const chunks: Buffer[] = [];
    let sizeBytes = 0;
    for await (const chunk of this.stdout as AsyncIterable<Buffer>) {
      sizeBytes += chunk.length;
      if (sizeBytes > outputBytesMax)
        throw new VolumeError("program", `cannot ${this.#options.purpose}: the output is too long`);
      chunks.push(chunk);
    }
    await this.succeeded(codes);
    return Buffer.concat(chunks);
  }

  [Symbol.dispose](): void {
    const { pid, exitCode, signalCode } = this.#child;
    // After its exit, the id can be another process's.
    if (pid !== undefined && exitCode === null && signalCode === null) {
      if (this.#leadsGroup) signalGroup(this.#platform, pid, "SIGKILL");
      else this.#child.kill("SIGKILL");
    }
    this.stdin.destroy();
    this.stdout.destroy();
  }

  #note(text: string): void {
    this.#ready.resolve();
    this.#stderr = (this.#stderr + text).slice(-stderrLengthMax);
  }

  readonly #abort = (): void => {
    const reason = this.#options.signal.reason as Error;
    this.#exit.reject(reason);
    this.stdout.destroy(reason);
    this[Symbol.dispose]();
  };
}

/** @returns its output. @throws VolumeError "program", or the signal's reason */
export async function runProgram(
  platform: Platform,
  command: Command,
  options: ProgramOptions & { readonly input?: string | Uint8Array | undefined; readonly codes?: readonly number[] },
): Promise<string> {
  using program = new Program(platform, command, options);
  return (await program.finish(options.input, options.codes)).toString();
}

/** A fixed script. Names are its arguments, so that they stay text. bash reads ~/.bashrc if its input is a socket. */
export function script(text: string, ...args: readonly string[]): Command {
  return ["bash", "--norc", "-euo", "pipefail", "-c", text, "bash", ...args];
}

/** The records of a stream, in batches, with one character for each byte. An unfinished last record is dropped. */
export async function* recordsOf(stream: Readable, separator: "\0" | "\n"): AsyncGenerator<readonly string[]> {
  let rest = "";
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    const records = (rest + chunk.toString("latin1")).split(separator);
    rest = records.pop() ?? "";
    if (rest.length > outputBytesMax) throw new VolumeError("program", "a program has printed an endless record");
    yield records;
  }
}
