import { dirname, resolve } from "node:path";
import { decodeText } from "@triarch/base";
import { readUserFile } from "@triarch/config-file";
import type { Platform } from "@triarch/platform";
import { UsageError } from "../usage-error.ts";

/** A configuration file, as the base of the paths in it and the subject of errors. */
export class ConfigSource {
  readonly platform: Platform;
  readonly #file: string;

  constructor(platform: Platform, file: string) {
    this.platform = platform;
    this.#file = file;
  }

  resolve(path: string): string {
    return resolve(dirname(this.#file), path);
  }

  /** The file that a key names. */
  read(key: string, path: string): Promise<string> {
    return readNamed(this.platform, this.resolve(path), `${this.#file}: ${key}`);
  }

  fail(key: string, why: string): never {
    throw new UsageError(`${this.#file}: ${key}: ${why}`);
  }
}

export async function readNamed(platform: Platform, file: string, what: string): Promise<string> {
  try {
    return decodeText(await readUserFile(file, { platform }));
  } catch (error) {
    const { code = String(error) } = Object((error as Error).cause) as NodeJS.ErrnoException;
    throw new Error(`${what}: can't read ${file}: ${code}`, {
      cause: error,
    });
  }
}
