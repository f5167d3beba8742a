// The program's `main` on this thread, which spares a test the seconds in which a process loads the sources.
import { EventEmitter } from "node:events";
import { PassThrough } from "node:stream";
import { systemPlatform, type Platform } from "@triarch/platform";
import { main } from "../../src/main.ts";

export interface RunningMain {
  /** Resolves to the exit code. */
  readonly exited: Promise<number>;
  stderr(): string;
  signal(name: NodeJS.Signals): void;
}

export function runMain(args: readonly string[]): RunningMain {
  const signals = new EventEmitter();
  let exitCode = -1;
  let errors = "";
  const own = {
    argv: [process.execPath, "apiserver", ...args],
    stdout: new PassThrough().resume(),
    stderr: new PassThrough({ encoding: "utf8" }).on("data", (chunk: string) => (errors += chunk)),
    once: signals.once.bind(signals),
    exit: (code: number) => (exitCode = code),
  };
  const descriptors = Object.getOwnPropertyDescriptors(own);
  const platform = { ...systemPlatform, process: Object.create(process, descriptors) as Platform["process"] };
  return {
    exited: main(platform).then(() => exitCode),
    stderr: () => errors,
    signal: (name) => signals.emit(name),
  };
}
