// Repositories in a shared folder. Nothing is read or written while that is missing or not mounted.
import type { FileHandle } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ignoreMissing } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { BackupError, explaining } from "../../io/errors.ts";
import { syncPath, type Chunks } from "../../io/files.ts";
import { volumesFolder } from "../../policy/volumes.ts";
import { requireFreeSpace } from "../../storage/backup-directory.ts";
import { isNetworkMount, mountOf, readMounts } from "../../storage/mounts.ts";
import type { Place } from "../orders.ts";
import { dayMs } from "../retention.ts";
import { listedObjectsMax, type ByteRange, type Download, type Listing } from "./objects.ts";
import type { Objects, StoredObject, Upload } from "./objects.ts";

/** A share whose server is gone blocks instead of failing. */
const callMsMax = 60_000;
const chunkBytes = 512 * 1024;
/** The snapshots stop at 256 MiB, and volumes must not take their space. */
const freeBytesMin = 512 * 2 ** 20;
const statsAtOnce = 32;
/** No namespace has this name. */
const incomingFolder = ".incoming";

export class DirectoryObjects implements Objects {
  readonly #platform: Platform;
  readonly #directory: string;
  readonly #place: Place;
  readonly #root: string;
  /** The device and inode that passed the last check. */
  #verified: string | undefined;
  #isSwept = false;

  constructor(platform: Platform, directory: string, place: Place) {
    this.#platform = platform;
    this.#directory = directory;
    this.#place = place;
    this.#root = join(directory, volumesFolder, place.clusterId);
  }

  async list(folder: string, depth: "flat" | "recursive"): Promise<Listing> {
    await this.#guard();
    const listing = { objects: [], folders: [] };
    await this.#listInto(listing, join(this.#root, folder), "", depth);
    // A disk that was unmounted during the listing has lost nothing.
    await this.#guard();
    return listing;
  }

  async stat(name: string): Promise<Omit<StoredObject, "name"> | undefined> {
    await this.#guard();
    return this.#stat(join(this.#root, name));
  }

  async read(name: string, range?: ByteRange): Promise<Download | undefined> {
    const found = await this.stat(name);
    if (found === undefined) return undefined;
    const { first = 0, last = Infinity } = range ?? {};
    const sizeBytes = Math.max(0, Math.min(last + 1, found.sizeBytes) - first);
    return { totalBytes: found.sizeBytes, sizeBytes, chunks: this.#chunks(join(this.#root, name), first, sizeBytes) };
  }

  async write(name: string, content: Uint8Array | Upload): Promise<void> {
    const { files, random } = this.#platform;
    await this.#guard();
    // Markers and locks are written however little is left, so that a prune can begin.
    if ("chunks" in content && !name.includes("/locks/"))
      await this.#within(requireFreeSpace(this.#platform, this.#directory, content.sizeBytes + freeBytesMin));
    const [path, temporary] = [join(this.#root, name), join(this.#root, incomingFolder, random.uuid())];
    await this.#within(this.#makeFolder(dirname(temporary)));
    await this.#sweep();
    try {
      const file = await this.#within(files.open(temporary, "wx", 0o600));
      await this.#fill(file, "chunks" in content ? content.chunks : [content]).finally(() =>
        this.#within(file.close()),
      );
      await this.#within(this.#makeFolder(dirname(path)));
      await this.#within(files.rename(temporary, path));
    } catch (error) {
      await this.#within(files.rm(temporary, { force: true })).catch(() => undefined); // `#sweep` tries again.
      throw error;
    }
    await this.#within(syncPath(dirname(path), { platform: this.#platform }));
  }

  async remove(name: string): Promise<boolean> {
    await this.#guard();
    const path = join(this.#root, name);
    await this.#within(this.#platform.files.rm(path, { force: true }));
    // A marker or an index that came back after a power cut would name data that is gone.
    await this.#within(syncPath(dirname(path), { platform: this.#platform }).catch(ignoreMissing));
    return true;
  }

  async tidy(folder: string): Promise<void> {
    for (const below of (await this.list(folder, "flat")).folders) await this.tidy(`${folder}${below}/`);
    for (let path = join(this.#root, folder, "."); path.length > this.#root.length; path = dirname(path))
      await this.#within(this.#platform.files.rmdir(path).catch(() => undefined)); // It is not empty.
  }

  [Symbol.dispose](): void {
    this.#verified = undefined;
  }

  async #guard(): Promise<void> {
    const { files } = this.#platform;
    const found = await this.#within(files.stat(this.#directory).catch(ignoreMissing));
    if (found === undefined) throw new BackupError(`${this.#directory} does not exist; mount its disk or share`);
    const identity = `${found.dev}:${found.ino}`;
    if (identity === this.#verified) return;
    const { mountPoint = "/", isRemote } = this.#place;
    const mounts = await this.#within(readMounts(this.#platform));
    if (mountPoint !== "/" && !mounts.some(({ point }) => point === mountPoint))
      throw new BackupError(`${mountPoint} is not mounted; mount it`);
    if (isRemote === true && !isNetworkMount(mountOf(mounts, await this.#within(files.realpath(this.#directory)))))
      throw new BackupError(`${this.#directory} is not on a network file system on every server; mount the share`);
    this.#verified = identity;
  }

  async #listInto(
    listing: { readonly objects: StoredObject[]; readonly folders: string[] },
    top: string,
    folder: string,
    depth: "flat" | "recursive",
  ): Promise<void> {
    const reading = this.#platform.files.readdir(join(top, folder), { withFileTypes: true });
    const entries = ((await this.#within(reading.catch(ignoreMissing))) ?? []).filter(({ name }) => name[0] !== ".");
    const names = entries.filter((entry) => entry.isFile()).map(({ name }) => folder + name);
    if (listing.objects.length + names.length > listedObjectsMax)
      throw new BackupError(`${top} has more than ${listedObjectsMax} files`);
    const measure = async (name: string): Promise<void> => {
      const found = await this.#stat(join(top, name));
      if (found !== undefined) listing.objects.push({ name, ...found });
    };
    for (let i = 0; i < names.length; i += statsAtOnce) await Promise.all(names.slice(i, i + statsAtOnce).map(measure));
    for (const { name } of entries.filter((entry) => entry.isDirectory())) {
      if (depth === "flat") listing.folders.push(name);
      else await this.#listInto(listing, top, `${folder}${name}/`, depth);
    }
  }

  async #stat(path: string): Promise<Omit<StoredObject, "name"> | undefined> {
    const found = await this.#within(this.#platform.files.stat(path).catch(ignoreMissing));
    return found && { sizeBytes: found.size, modifiedAtMs: found.mtimeMs };
  }

  async *#chunks(path: string, first: number, sizeBytes: number): Chunks {
    const file = await this.#within(this.#platform.files.open(path, "r"));
    try {
      for (let doneBytes = 0; doneBytes < sizeBytes;) {
        const buffer = Buffer.allocUnsafe(Math.min(chunkBytes, sizeBytes - doneBytes));
        const { bytesRead } = await this.#within(file.read(buffer, 0, buffer.length, first + doneBytes));
        if (bytesRead === 0) throw new BackupError(`${path} was truncated while it was read`);
        doneBytes += bytesRead;
        yield buffer.subarray(0, bytesRead);
      }
    } finally {
      await this.#within(file.close());
    }
  }

  async #fill(file: FileHandle, chunks: Chunks | readonly Uint8Array[]): Promise<void> {
    let [batch, batchBytes]: [Uint8Array[], number] = [[], 0];
    const flush = async (): Promise<void> => {
      if (batchBytes > 0 && (await this.#within(file.writev(batch))).bytesWritten !== batchBytes)
        throw new BackupError(`${this.#directory} is full; free some space`);
      [batch, batchBytes] = [[], 0];
    };
    for await (const chunk of chunks) {
      batch.push(chunk);
      batchBytes += chunk.length;
      if (batchBytes >= chunkBytes || batch.length >= 256) await flush();
    }
    await flush();
    await this.#within(file.sync());
  }

  /** It never creates the directory itself. */
  async #makeFolder(path: string): Promise<void> {
    const { files } = this.#platform;
    if (path === join(this.#directory, ".") || (await files.stat(path).catch(ignoreMissing)) !== undefined) return;
    await this.#makeFolder(dirname(path));
    await files.mkdir(path, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "EEXIST") throw error;
    });
    await syncPath(dirname(path), { platform: this.#platform });
  }

  /** Removes what a server was writing when it died. */
  async #sweep(): Promise<void> {
    if (this.#isSwept) return;
    this.#isSwept = true;
    for (const { name, modifiedAtMs } of (await this.list(`${incomingFolder}/`, "flat")).objects)
      if (this.#platform.clock.nowMs() - modifiedAtMs > dayMs) await this.remove(`${incomingFolder}/${name}`);
  }

  async #within<T>(call: Promise<T>): Promise<T> {
    const late = Promise.withResolvers<never>();
    using _timer = this.#platform.timers.after(callMsMax, () =>
      late.reject(new BackupError(`${this.#directory} does not respond`)),
    );
    return await Promise.race([explaining(`cannot use ${this.#directory}`, () => call), late.promise]);
  }
}
