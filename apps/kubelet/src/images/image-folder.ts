// Imports the archives of a folder. A file is read once it is the same in two scans, and reaches the runtime only if it is
// whole. It is imported again when it changes, or when one of its images has been removed.
import { join } from "node:path";
import { backoffDelayMs, messageOf } from "@triarch/base";
import type { ImageStore, NodeRuntime } from "@triarch/cri";
import { writePrivateFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { decompressed, imageNamesIn, importable } from "@triarch/registries";
import { loadArchive, untilVisible } from "./load-archive.ts";

interface ImageFolderOptions {
  readonly folder: string;
  readonly recordFile: string;
  readonly runtime: Pick<NodeRuntime, "imageId">;
  readonly store: Pick<ImageStore, "load" | "archiveFormat">;
  readonly architecture: string;
  readonly imported: (file: string) => void;
  readonly signal: AbortSignal;
}

interface Archive {
  /** Changes with the file. */
  readonly version: string;
  /** Ids by name. Absent until it has been imported. */
  images?: Readonly<Record<string, string>>;
  problem?: string | undefined;
  failures?: number;
  dueAtMs?: number;
}

/** Further files are reported, and not imported. */
const filesMax = 1_024;
const checkPeriodMs = 300_000;
const retryMsMin = 15_000;
const retryMsMax = 900_000;
const archiveName = /\.(tar(\.(gz|zst|bz2|lz4|xz))?|tgz|tzst|tbz2?|txz)$/i;
/** As rsync, browsers and download scripts name a file that they are writing. */
const temporaryName = /^\.|\.(tmp|part|partial|filepart|crdownload)$/;

export class ImageFolder {
  readonly #platform: Platform;
  readonly #options: ImageFolderOptions;
  #archives = new Map<string, Archive>();
  #skipped: string[] = [];

  constructor(platform: Platform, options: ImageFolderOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  get problems(): readonly string[] {
    return [...[...this.#archives.values()].flatMap(({ problem }) => problem ?? []), ...this.#skipped];
  }

  has(imageId: string): boolean {
    return this.#archives.values().some(({ images = {} }) => Object.values(images).includes(imageId));
  }

  /** Without a usable record, every archive is imported again. */
  async loadRecord(): Promise<void> {
    try {
      const content = await this.#platform.files.readFile(this.#options.recordFile, "utf8");
      const record = JSON.parse(content) as {
        formatVersion: unknown;
        archives: readonly (Archive & { name: string })[];
      };
      if (record.formatVersion !== 1) return;
      for (const { name, version, images } of record.archives)
        if (images) this.#archives.set(name, { version, images });
    } catch {
      this.#archives.clear();
    }
  }

  /** @param entries the names in the folder */
  async scan(entries: readonly string[]): Promise<void> {
    const { folder } = this.#options;
    const names = entries.filter((name) => !temporaryName.test(name) && name !== "lost+found").sort();
    const skipped = names.length > filesMax ? [`${folder} has more than ${filesMax} files; combine some`] : [];
    const previous = this.#archives;
    const current = new Map<string, Archive>();
    for (const name of names.slice(0, filesMax)) {
      const version = archiveName.test(name) ? await this.#versionOf(name) : undefined;
      const known = previous.get(name);
      if (version !== undefined) current.set(name, known?.version === version ? known : { version });
      else
        skipped.push(`${join(folder, name)} is not imported; keep only files such as NAME.tar or NAME.tar.zst there`);
    }
    this.#archives = current;
    this.#skipped = skipped;
    for (const [name, archive] of current) {
      const isDue = (archive.dueAtMs ?? -Infinity) <= this.#platform.clock.monotonicMs();
      if (archive === previous.get(name) && isDue && !this.#options.signal.aborted) await this.#sync(name, archive);
    }
  }

  /** Undefined unless it is a regular file. */
  async #versionOf(name: string): Promise<string | undefined> {
    const stats = await this.#platform.files.stat(join(this.#options.folder, name)).catch(() => undefined);
    return stats?.isFile() === true ? `${stats.size} ${stats.mtimeMs} ${stats.ctimeMs}` : undefined;
  }

  async #sync(name: string, archive: Archive): Promise<void> {
    const file = join(this.#options.folder, name);
    let delayMs = checkPeriodMs;
    try {
      if (archive.images === undefined || !(await this.#arePresent(Object.keys(archive.images)))) {
        archive.images = await this.#import(file);
        this.#options.imported(file);
        await this.#saveRecord();
      }
      archive.problem = undefined;
      archive.failures = 0;
    } catch (error) {
      if ((await this.#versionOf(name)) !== archive.version) return;
      const { failures = 0 } = archive;
      archive.problem = `cannot import ${file}: ${messageOf(error)}; it must be a whole archive from \`docker save\``;
      archive.failures = failures + 1;
      delayMs = backoffDelayMs(failures, { firstMs: retryMsMin, maxMs: retryMsMax });
    }
    archive.dueAtMs = this.#platform.clock.monotonicMs() + delayMs;
  }

  async #arePresent(names: readonly string[]): Promise<boolean> {
    for (const name of names) if ((await this.#options.runtime.imageId(name)) === undefined) return false;
    return true;
  }

  async #import(file: string): Promise<Readonly<Record<string, string>>> {
    const { runtime, store, architecture, signal } = this.#options;
    const platform = this.#platform;
    // Opened with the first read, so that a load that fails before it leaves no descriptor.
    async function* read(): AsyncGenerator<Uint8Array> {
      const archive = decompressed(platform, platform.files.createReadStream(file), "fail");
      yield* importable(archive, { format: store.archiveFormat, architecture });
    }
    const names = await imageNamesIn(read(), signal);
    await loadArchive(platform, store, read(), signal);
    const images: Record<string, string> = {};
    for (const name of names) {
      const id = await untilVisible(platform, () => runtime.imageId(name));
      if (id === undefined) throw new Error(`the runtime did not take ${name}, which may be for another architecture`);
      images[name] = id;
    }
    return images;
  }

  #saveRecord(): Promise<void> {
    const archives = [...this.#archives].map(([name, { version, images }]) => ({ name, version, images }));
    const content = JSON.stringify({ formatVersion: 1, archives });
    return writePrivateFile(this.#options.recordFile, content, { platform: this.#platform });
  }
}
