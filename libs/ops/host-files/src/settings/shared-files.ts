// Settings that name files are shared by digest. Servers keep the content in pki/files/ and pass it to each other.
import { hash } from "node:crypto";
import { join } from "node:path";
import { ConfigFileError, readUserFile } from "@triarch/config-file";
import { writePrivateFile } from "@triarch/pki";
import {
  isFileSetting,
  isListSetting,
  settingList,
  settingTable,
  shareableNames,
  type SettingName,
  type Settings,
  type SharedSettings,
} from "@triarch/plans";
import type { Platform, WithPlatform } from "@triarch/platform";
import { messageOf, OperationError, usageError } from "@triarch/reporting";

export const sharedFileBytesMax = 256 * 1024;

/** A file that is to be shared. @throws OperationError "unreadable" | "usage" */
export function readSettingFile(platform: Platform, name: SettingName, path: string): Promise<Uint8Array> {
  return readUserFile(path, { platform, bytesMax: sharedFileBytesMax }).catch((error: unknown) => {
    const remedy = "nothing was changed";
    if (!(error instanceof ConfigFileError)) throw error;
    if (error.failure.code === "tooLarge") throw usageError(`${name}: ${path} ${error.failure.problems[0]}`, remedy);
    throw new OperationError("unreadable", `${name}: cannot read ${path}: ${messageOf(error.cause)}`, {
      remedy,
      cause: error,
    });
  });
}

export function digestOf(content: Uint8Array): string {
  return `sha256:${hash("sha256", content)}`;
}

export function isDigest(value: string): boolean {
  return /^sha256:[\da-f]{64}$/.test(value);
}

export function sharedFilePath(pkiFolder: string, digest: string): string {
  return join(pkiFolder, "files", digest.slice("sha256:".length));
}

export class SharedFiles {
  readonly #platform: Platform;
  readonly #pkiFolder: string;
  /** Components read most files when they start, so an edit counts from the next start of the supervisor. */
  readonly #contentByPath = new Map<string, Uint8Array>();

  constructor(pkiFolder: string, { platform }: WithPlatform) {
    this.#platform = platform;
    this.#pkiFolder = pkiFolder;
  }

  /** The shareable settings, with a digest in place of each file. */
  async shared(settings: Settings): Promise<SharedSettings> {
    const shared: Record<string, string | readonly string[]> = {};
    for (const name of shareableNames) {
      const value = settings[name];
      if (value === undefined) continue;
      const digests = isFileSetting(name)
        ? await Promise.all(
            settingList(settings, name).map((path) => this.#digestAt(path, settingTable[name].reloaded)),
          )
        : undefined;
      shared[name] = digests === undefined ? value : isListSetting(name) ? digests : digests.join();
    }
    return shared;
  }

  /** @returns undefined if this machine has no file with that digest */
  async read(digest: string): Promise<Uint8Array | undefined> {
    if (!isDigest(digest)) return undefined;
    const inUse = [...this.#contentByPath.values()].find((content) => digestOf(content) === digest);
    return inUse ?? this.#platform.files.readFile(this.#pathOf(digest)).catch(() => undefined);
  }

  /** @returns the path of the copy */
  async write(content: Uint8Array): Promise<string> {
    const path = this.#pathOf(digestOf(content));
    await writePrivateFile(path, content, { platform: this.#platform });
    return path;
  }

  /** Keeps a copy of each file in use, so that a rollback finds it after the original has been edited or deleted. */
  async keepCopies(): Promise<void> {
    for (const content of this.#contentByPath.values()) await this.write(content);
  }

  /** @param isReloaded an edit takes effect on this server at once, so it must show as a disagreement at once */
  async #digestAt(path: string, isReloaded = false): Promise<string> {
    const previous = this.#contentByPath.get(path) ?? (await this.#platform.files.readFile(path));
    const content = isReloaded ? await this.#platform.files.readFile(path).catch(() => previous) : previous;
    // Other servers may still fetch the cluster's version.
    if (Buffer.compare(content, previous) !== 0) await this.write(previous);
    this.#contentByPath.set(path, content);
    return digestOf(content);
  }

  #pathOf(digest: string): string {
    return sharedFilePath(this.#pkiFolder, digest);
  }
}
