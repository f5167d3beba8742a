// What the two programs share: their arguments, signals, exit codes and log. envtest discards their output, so errors
// and faults also go to a file beside them.
import { appendFileSync, renameSync, statSync } from "node:fs";
import { basename } from "node:path";
import { messageOf } from "@triarch/base";
import type { AssetSettings } from "./assets.ts";

/** A larger log replaces the one with the suffix `.1`. */
const logBytesMax = 8 * 1024 * 1024;
const parentPollMs = 1_000;

export interface AssetProgram {
  readonly settings: AssetSettings;
  readonly args: readonly string[];
  /** Aborted by SIGTERM, SIGINT or the exit of the suite. */
  readonly stop: AbortController;
  readonly log: (message: string, time?: string) => void;
}

export async function runAssetProgram(name: string, run: (program: AssetProgram) => Promise<void>): Promise<never> {
  const [json = "", ...args] = process.argv.slice(2);
  const settings = JSON.parse(json) as AssetSettings;
  const stop = new AbortController();
  for (const signal of ["SIGTERM", "SIGINT"]) process.on(signal, () => stop.abort());
  // envtest starts a process group of its own, which would outlive a suite that panics, times out or is interrupted.
  const parentPid = process.ppid;
  setInterval(() => {
    if (process.ppid !== parentPid) stop.abort();
  }, parentPollMs).unref();
  // `go test` runs each package in its folder.
  const suite = `${basename(process.cwd())}[${process.pid}]`;
  const log = (message: string, time = new Date().toISOString()): void =>
    append(settings.logFile, `${time} ${suite} ${message}\n`);
  try {
    await run({ settings, args, stop, log });
  } catch (error) {
    if (stop.signal.aborted) process.exit(0);
    log(`${name}: error: ${messageOf(error)}`);
    process.exit(1);
  }
  process.exit(0);
}

export function whenAborted(signal: AbortSignal): Promise<undefined> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve(undefined);
    else signal.addEventListener("abort", () => resolve(undefined));
  });
}

function append(file: string, line: string): void {
  process.stderr.write(line);
  try {
    if ((statSync(file, { throwIfNoEntry: false })?.size ?? 0) > logBytesMax) renameSync(file, `${file}.1`);
    appendFileSync(file, line);
  } catch (error) {
    process.stderr.write(`cannot write ${file}: ${messageOf(error)}\n`);
  }
}
