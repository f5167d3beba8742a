// Server processes that a test starts and stops.
import { spawn, type ChildProcess } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";

const startTimeoutMs = 240_000;
/** Node's compile cache, which the processes share. One that is killed saves nothing, so they use the runner's. */
const compileCache = process.env["NODE_COMPILE_CACHE"] ?? join(tmpdir(), "triarch-compile-cache");
/** How much of the end of a process's standard error is kept. */
const errorTextMax = 8_000;

export interface Served {
  readonly child: ChildProcess;
  readonly pid: number;
  /** The end of its standard error. */
  errors(): string;
  /** Undefined while it runs. */
  exit(): string | undefined;
  readonly exited: Promise<void>;
  /** Sends the signal, and waits for the exit. */
  kill(signal?: NodeJS.Signals): Promise<void>;
}

/** @param onLine called for each line of standard output */
export function spawnServed(file: string, args: readonly string[], onLine?: (line: string) => void): Served {
  const child = spawn(file, args, {
    stdio: ["pipe", onLine === undefined ? "ignore" : "pipe", "pipe"],
    env: { PATH: process.env["PATH"], NODE_COMPILE_CACHE: compileCache },
  });
  let errors = "";
  child.stderr?.on("data", (text: Buffer) => (errors = (errors + text.toString()).slice(-errorTextMax)));
  child.stdin?.on("error", () => undefined);
  if (onLine !== undefined && child.stdout !== null) createInterface({ input: child.stdout }).on("line", onLine);
  let exit: string | undefined;
  const exited = new Promise<void>((resolve) => {
    const ended = (what: string): void => {
      exit ??= what;
      resolve();
    };
    child.once("error", (error) => ended(error.message));
    child.once("exit", (code, signal) => ended(signal ?? `code ${code ?? -1}`));
  });
  return {
    child,
    pid: child.pid ?? -1,
    errors: () => errors,
    exit: () => exit,
    exited,
    kill: async (signal = "SIGKILL") => {
      if (exit === undefined) child.kill(signal);
      await exited;
    },
  };
}

/**
 * Starts the process and waits for its first line. @throws Error with its last output if it exits first or times out
 */
export async function spawnUntilReady(
  file: string,
  args: readonly string[],
): Promise<Served & { readonly line: string }> {
  const first = Promise.withResolvers<string>();
  const served = spawnServed(file, args, (line) => first.resolve(line));
  const late = setTimeout(
    () => first.reject(new Error(`${file} said nothing in ${startTimeoutMs} ms`)),
    startTimeoutMs,
  );
  void served.exited.then(() => first.reject(new Error(`${file} ended (${served.exit() ?? ""}): ${served.errors()}`)));
  try {
    return { ...served, line: await first.promise };
  } catch (error) {
    await served.kill();
    throw error;
  } finally {
    clearTimeout(late);
  }
}

/** Uses a memory-backed folder if there is one, because these tests do not measure the disk. */
export function temporaryFolder(name: string): Promise<string> {
  return mkdtemp(join(existsSync("/dev/shm") ? "/dev/shm" : tmpdir(), `triarch-${name}-`));
}
