// run/lasting.json tells the next supervisor, and commands, where the lasting process runs. Only a stop removes it.
import { join } from "node:path";
import { bootIdOf } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { SupervisorPaths } from "../processes/process-spec.ts";
import type { RunningProcess } from "../processes/running-process.ts";

export interface LastingRecord {
  readonly name: string;
  /** A hash of its build, command and environment. */
  readonly fingerprint: string;
  /** One of these two is set. */
  readonly unit?: string | undefined;
  readonly child?: RunningProcess | undefined;
}

/** A record of an earlier boot, or one that was copied with its data directory, does not count. */
export function readLastingRecord(platform: Platform, paths: SupervisorPaths): LastingRecord | undefined {
  try {
    const text = platform.files.readFileSync(fileOf(paths), "utf8");
    const { origin, ...record } = JSON.parse(text) as LastingRecord & { readonly origin: string };
    return origin === originOf(platform, paths) ? record : undefined;
  } catch {
    return undefined;
  }
}

export function writeLastingRecord(platform: Platform, paths: SupervisorPaths, record: LastingRecord): void {
  const file = fileOf(paths);
  const text = JSON.stringify({ ...record, origin: originOf(platform, paths) });
  platform.files.writeFileSync(`${file}.new`, text, { mode: 0o600 });
  platform.files.renameSync(`${file}.new`, file);
}

export function removeLastingRecord(platform: Platform, paths: SupervisorPaths): void {
  platform.files.rmSync(fileOf(paths), { force: true });
}

/** The inode identifies the directory by whichever path it is reached. */
function originOf(platform: Platform, { root }: SupervisorPaths): string {
  return `${bootIdOf(platform)} ${platform.files.statSync(root).ino}`;
}

function fileOf({ run }: SupervisorPaths): string {
  return join(run, "lasting.json");
}
