// Runs restic 0.14 or later.
import { dirname } from "node:path";
import { jsonObjectOf } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { Program, recordsOf, runProgram, script, type Command } from "../programs/program.ts";
import { confined, inBackground, type Confinement } from "../programs/sandbox.ts";
import { VolumeError } from "../programs/volume-error.ts";

export interface ResticRun {
  /** As for restic's `--repo`. */
  readonly url: string;
  readonly password: string;
  readonly args: readonly string[];
  /** What it does, as in "cannot …". */
  readonly purpose: string;
  readonly signal: AbortSignal;
  /** Required if it reads or writes a volume's files, and the caller is root. */
  readonly confinement?: Confinement | undefined;
  readonly isBackground?: boolean;
  /** Default: only 0. */
  readonly codes?: readonly number[];
  /** For each line of the output that is a JSON object. */
  readonly onMessage?: (message: Readonly<Record<string, unknown>>) => void;
}

export interface ResticProgram {
  readonly file: string;
  /** It can restore holes, which came with 0.15. */
  readonly restoresHoles: boolean;
}

const minorVersionMin = 14;
/** Each thread has a compressor and buffers of its own. With two, and a low target, a backup fits a machine of 1 GB. */
const goSettings = { GOMAXPROCS: "2", GOGC: "50" };

/** @throws VolumeError "program", with the remedy */
export async function findRestic(platform: Platform, signal: AbortSignal): Promise<ResticProgram> {
  const command = script('file=$(command -v restic) || exit 0; readlink -f "$file"; exec "$file" version');
  const [file = "", version = ""] = (await runProgram(platform, command, { signal, purpose: "run restic" })).split(
    "\n",
  );
  const [, major, minor] = /^restic (\d+)\.(\d+)/.exec(version)?.map(Number) ?? [];
  if (major === undefined || minor === undefined || (major === 0 && minor < minorVersionMin))
    throw new VolumeError(
      "program",
      `restic 0.${minorVersionMin} or later is not installed; install the package restic`,
    );
  return { file, restoresHoles: major > 0 || minor > minorVersionMin };
}

/** It uses no cache, unless `args` name one. @returns its exit code. @throws VolumeError "program", or the signal's reason */
export async function runRestic(platform: Platform, run: ResticRun): Promise<number> {
  const { url, password, args, confinement, signal, purpose } = run;
  const { file } = await findRestic(platform, signal);
  const plain: Command = [file, ...(args.includes("--cache-dir") ? [] : ["--no-cache"]), ...args];
  const readOnly = { ...confinement?.readOnly, ...(!dirname(file).startsWith("/usr/") && { [file]: file }) };
  const command = confinement === undefined ? plain : confined({ ...confinement, readOnly }, plain);
  const env = { ...goSettings, RESTIC_REPOSITORY: url, RESTIC_PASSWORD: password, RESTIC_PROGRESS_FPS: "1" };
  const options = { signal, purpose, env, errorTextOf: resticErrorText };
  using restic = new Program(platform, run.isBackground ? inBackground(command) : command, options);
  restic.stdin.end();
  for await (const lines of recordsOf(restic.stdout, "\n")) {
    for (const line of lines) {
      const message = jsonObjectOf(Buffer.from(line, "latin1").toString());
      if (message !== undefined) run.onMessage?.(message);
    }
  }
  await restic.succeeded(run.codes);
  return restic.exitCode();
}

/** With `--json`, restic prints its errors as objects too. */
export function resticErrorText(line: string): string {
  const { message, error } = jsonObjectOf(line) ?? {};
  const text = message ?? (Object(error) as Record<string, unknown>)["message"];
  return typeof text === "string" ? text : line;
}
