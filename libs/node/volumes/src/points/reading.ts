// What reads a finished point.
import { join } from "node:path";
import type { Platform } from "@triarch/platform";
import type { Home } from "../pool/home.ts";
import { Program, runProgram, script } from "../programs/program.ts";
import { confined, inBackground, pathFunctions, tarFlags } from "../programs/sandbox.ts";
import { VolumeError } from "../programs/volume-error.ts";

const differencesShownMax = 3;

export function pointFolder({ work }: Home, atMs: number): string {
  return join(work, "points", String(atMs));
}

/**
 * @param root of files that nothing writes to
 * @returns a program that prints a tar archive of them as `data`, or of `data/PATH`. @throws VolumeError "notFound"
 */
export async function archiveFiles(
  platform: Platform,
  root: string,
  path: string,
  signal: AbortSignal,
): Promise<Program> {
  const options = { signal, purpose: "read the files" };
  const test = script(`${pathFunctions}\n[ -z "$2" ] || has "$1/." "$2" || echo absent`, root, path);
  if ((await runProgram(platform, test, options)) !== "")
    throw new VolumeError("notFound", `the copy has no ${path}; paths begin at the volume's root`);
  const archive = script(`exec tar -c --sparse ${tarFlags} --no-unquote -C /point -- "$1"`, join("data", path));
  const tar = new Program(platform, confined({ readOnly: { "/point/data": root } }, archive), options);
  tar.stdin.end();
  return tar;
}

/** Compares content and attributes. restic saves no sockets. @throws VolumeError "invalid" that names differences */
export async function compareTrees(
  platform: Platform,
  { expected, actual }: { readonly expected: string; readonly actual: string },
  signal: AbortSignal,
): Promise<void> {
  const flags = "-n -c -rlptgoHAX --devices --numeric-ids --delete --out-format='!%i %n'";
  const text = `rsync ${flags} /expected/ /actual/ | sed -n '/^[!*]/p' | sed -n '1,${differencesShownMax}p'`;
  const command = confined({ readOnly: { "/expected": expected, "/actual": actual } }, script(text));
  const output = await runProgram(platform, inBackground(command), { signal, purpose: "compare the files" });
  if (output !== "")
    throw new VolumeError(
      "invalid",
      `the restored files differ from the point: ${output.trim().replaceAll("\n", "; ")}`,
    );
}
