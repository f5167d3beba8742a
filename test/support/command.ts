// Runs programs for tests, either to completion with a time limit or in the background.
import { spawn } from "node:child_process";
import { tryCommand, type CommandOptions, type CommandResult } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";

/** The environment of a test's programs, without colours and without the settings of the user's own clusters. */
export const cleanEnv = { NO_COLOR: "1", FORCE_COLOR: "0", KUBECONFIG: "/nonexistent", TAP: "" };

const crashOutputCharactersMax = 4_000;

/** Runs a program to completion, whatever its exit code. Code 127 means that it could not be started. */
export function runProgram(
  file: string,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<CommandResult> {
  return tryCommand(file, args, { ...options, env: { ...cleanEnv, ...options.env }, platform });
}

/** A program that runs until it is stopped. */
export interface BackgroundProgram {
  readonly pid: number;
  /** Both output streams so far. */
  output(): string;
  /** Resolves as soon as the output contains `text`. @throws Error if the program exits or `timeoutMs` passes first */
  waitForOutput(text: string | RegExp, timeoutMs: number): Promise<void>;
  /** Sends a signal to this program alone. */
  signal(name: NodeJS.Signals): void;
  /** @returns the exit code, or 128 + n after signal n. @throws Error after `timeoutMs`, and kills the program */
  ended(timeoutMs: number): Promise<number>;
}

export function startProgram(file: string, args: readonly string[], options: CommandOptions = {}): BackgroundProgram {
  const child = spawn(file, args, {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, ...cleanEnv, ...options.env },
    ...(options.cwd === undefined ? {} : { cwd: options.cwd }),
  });
  let output = "";
  const watchers = new Set<() => void>();
  const look = (): void => watchers.forEach((watcher) => watcher());
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      output += text;
      look();
    });
  }
  let exitCode: number | undefined;
  child.once("error", (error) => {
    output += error.message;
    exitCode = 127;
    look();
  });
  child.once("close", (code, signal) => {
    exitCode ??= code ?? 128 + (signal === "SIGINT" ? 2 : signal === "SIGKILL" ? 9 : 15);
    // Otherwise a test would show only the refused connections that follow a crash.
    if (signal === "SIGSEGV" || signal === "SIGABRT" || output.trimEnd().endsWith(`Node.js ${process.version}`))
      console.error(`Error: ${file} ${args.join(" ")} crashed:\n${output.slice(-crashOutputCharactersMax)}`);
    look();
  });
  /** Checks again on each output, and when the program exits. */
  const until = <T>(found: () => T | undefined, what: string, timeoutMs: number): Promise<T> =>
    new Promise((resolve, reject) => {
      const settle = (act: () => void): void => {
        clearTimeout(timer);
        watchers.delete(watcher);
        act();
      };
      const watcher = (): void => {
        const result = found();
        if (result !== undefined) settle(() => resolve(result));
        else if (exitCode !== undefined) {
          settle(() => reject(new Error(`${file} ended with code ${exitCode} before ${what}:\n${output}`)));
        }
      };
      const timer = setTimeout(() => {
        settle(() => reject(new Error(`${file}: no ${what} in ${timeoutMs / 1000} s:\n${output}`)));
      }, timeoutMs);
      watchers.add(watcher);
      watcher();
    });
  return {
    pid: child.pid ?? -1,
    output: () => output,
    waitForOutput: async (text, timeoutMs) => {
      const holds = (): boolean => (typeof text === "string" ? output.includes(text) : text.test(output));
      await until(() => (holds() ? true : undefined), `output ${String(text)}`, timeoutMs);
    },
    signal: (name) => void child.kill(name),
    ended: async (timeoutMs) => {
      try {
        return await until(() => exitCode, "end", timeoutMs);
      } catch (error) {
        child.kill("SIGKILL");
        throw error;
      }
    },
  };
}
