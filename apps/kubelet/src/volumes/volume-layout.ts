// The directories and files of a projected volume, with validated paths in canonical form. Pure.
import { confinedPath, PathError } from "@triarch/base";
import { ConfigError } from "../containers/config-source.ts";
import type { VolumeFile } from "./projected-files.ts";

/** A volume with more is rejected. A short path can name many directories, and each takes kernel memory. */
const directoriesMax = 10_000;

export interface VolumeLayout {
  /** Parents come before their children. */
  readonly directories: readonly string[];
  readonly files: readonly VolumeFile[];
}

/** Of two files with one path, the later wins. @throws ConfigError naming the invalid path */
export function volumeLayout(given: readonly VolumeFile[]): VolumeLayout {
  const files = new Map<string, VolumeFile>();
  const directories = new Set<string>();
  for (const file of given) {
    const path = canonicalPath(file.path);
    files.set(path, { ...file, path });
    for (let end = path.lastIndexOf("/"); end > 0; end = path.lastIndexOf("/", end - 1)) {
      const parent = path.slice(0, end);
      if (directories.has(parent)) break;
      directories.add(parent);
    }
    if (directories.size > directoriesMax) {
      throw new ConfigError(`the volume's paths name more than ${directoriesMax} directories`);
    }
  }
  const conflict = [...files.keys()].find((path) => directories.has(path));
  if (conflict !== undefined) throw new ConfigError(`path ${JSON.stringify(conflict)} is both a file and a directory`);
  return { directories: [...directories].sort(), files: [...files.values()] };
}

function canonicalPath(given: string): string {
  try {
    const path = confinedPath("/", given).slice(1);
    // The writer keeps its own files under such names.
    if (path.startsWith("..")) throw new ConfigError(`path ${JSON.stringify(given)} must not start with '..'`);
    return path;
  } catch (cause) {
    throw cause instanceof PathError ? new ConfigError(cause.message, { cause }) : cause;
  }
}
