// Files of variables that an init container writes and `fileKeyRef` reads.
import { decodeText, ignoreMissing } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { pinInside } from "./pinned-path.ts";
import { ConfigError } from "../containers/config-source.ts";

const fileBytesMax = 1024 * 1024;

/** @returns undefined if the file does not exist */
export async function readEnvFile(
  platform: Platform,
  volume: string,
  path: string,
): Promise<ReadonlyMap<string, string> | undefined> {
  await using file = await pinInside(platform, volume, path, false).catch(ignoreMissing);
  if (file === undefined) return undefined;
  if (!file.stats.isFile() || file.stats.size > fileBytesMax) {
    throw new ConfigError(`${path} must be a regular file of at most 1 MiB`);
  }
  return parseEnvFile(decodeText(await platform.files.readFile(file.path)), path);
}

/** Lines of `NAME='value'`, where the value may span lines, and `#` comments. The first definition of a name wins. */
export function parseEnvFile(text: string, path: string): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  const entry = /[ \t]*(?:([^\s=#]+)=(?:'([^']*)')?[ \t]*)?(?:#.*)?(?:\n|$)/y;
  while (entry.lastIndex < text.length) {
    const offset = entry.lastIndex;
    const [found, name, value = ""] = entry.exec(text) ?? [];
    if (found === undefined) {
      throw new ConfigError(`${path}, line ${text.slice(0, offset).split("\n").length}: write NAME='value'`);
    }
    if (name !== undefined && !values.has(name)) values.set(name, value);
  }
  return values;
}
