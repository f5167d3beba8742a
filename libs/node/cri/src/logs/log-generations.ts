// The files of one rotated log: LOG is the current one, LOG.1 the one before it, and so on.
import { basename, dirname } from "node:path";
import type { WithPlatform } from "@triarch/platform";
import { ignoring } from "./log-layout.ts";

export interface RotatedLog {
  readonly path: string;
  readonly generation: number;
}

/** The older files that exist, oldest first. They are listed, because their limit may have been higher before. */
export async function rotatedLogs(logPath: string, { platform }: WithPlatform): Promise<readonly RotatedLog[]> {
  const prefix = `${basename(logPath)}.`;
  const names = (await platform.files.readdir(dirname(logPath)).catch(ignoring("ENOENT", "ENOTDIR"))) ?? [];
  return names
    .filter((name) => name.startsWith(prefix) && /^[1-9]\d*$/.test(name.slice(prefix.length)))
    .map((name) => Number(name.slice(prefix.length)))
    .sort((left, right) => right - left)
    .map((generation) => ({ path: `${logPath}.${generation}`, generation }));
}

/** Of the current file and all older ones. */
export async function logSizeBytes(logPath: string, { platform }: WithPlatform): Promise<number> {
  if (logPath === "") return 0;
  const paths = [logPath, ...(await rotatedLogs(logPath, { platform })).map(({ path }) => path)];
  const files = await Promise.all(paths.map((path) => platform.files.stat(path).catch(() => undefined)));
  return files.reduce((sum, file) => sum + (file?.size ?? 0), 0);
}
