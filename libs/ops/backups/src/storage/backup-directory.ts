// One member's view of the directory that it writes backups to. Several members may share a directory.
import { dirname, join } from "node:path";
import { ignoreMissing } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { BackupError } from "../io/errors.ts";
import { syncPath } from "../io/files.ts";
import { Catalog, type StoredFile } from "../catalog/catalog.ts";
import { historiesFolder } from "../catalog/history-names.ts";
import { changesFolder, parseSegmentName, recoveryFolder } from "../catalog/names.ts";
import { listDirectory, namesIn } from "./archive-folder.ts";

/** The directory is often on the store's disk, which backups must never fill. */
const freeBytesMin = 256 * 1024 * 1024;
const checkpointPrefix = ".quiet-";
/** Longer than any snapshot may take. */
const temporaryMsMax = 2 * 3_600_000;

export interface Listing {
  /** The files that have disappeared or been truncated. */
  readonly lost: readonly StoredFile[];
  /** Those that something else has written. */
  readonly appeared: readonly StoredFile[];
}

export interface Writer {
  readonly member: string;
  /** A clone has the same member names, so temporary files also carry this. */
  readonly history?: string | undefined;
}

export class BackupDirectory {
  readonly #platform: Platform;
  readonly path: string;
  /** As last listed, with this member's changes since. */
  readonly catalog = new Catalog();
  readonly #member: string;
  readonly #history: string | undefined;
  readonly #guard: () => Promise<void>;
  #checkpoint: string | undefined;

  /** @param guard throws unless the directory exists and may be used */
  constructor(platform: Platform, path: string, { member, history }: Writer, guard: () => Promise<void>) {
    this.#platform = platform;
    this.path = path;
    this.#member = member;
    this.#history = history;
    this.#guard = guard;
  }

  /** Precedes every write. It creates a folder in the directory, and never the directory itself. */
  async prepare(folder?: string): Promise<void> {
    await this.#guard();
    if (folder === undefined) return;
    await this.#platform.files.mkdir(join(this.path, folder), { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "EEXIST") throw error;
    });
  }

  /** A hidden name that no other member uses. */
  temporaryPath(purpose: string): string {
    return join(this.path, [`.triarch-${this.#member}`, this.#history ?? [], purpose].flat().join("."));
  }

  /** A temporary file is replaced by the next one of its name, which never comes once the history has changed. */
  async removeLeftovers(nowMs: number): Promise<void> {
    for (const entry of await namesIn(this.#platform, this.path)) {
      if (!entry.startsWith(`.triarch-${this.#member}.`)) continue;
      const path = join(this.path, entry);
      const found = await this.#platform.files.stat(path).catch(ignoreMissing);
      if (found !== undefined && nowMs - found.mtimeMs > temporaryMsMax)
        await this.#platform.files.rm(path, { recursive: true, force: true });
    }
  }

  async reload(): Promise<Listing> {
    await this.#guard();
    const known = this.catalog.allFiles();
    const listed = await listDirectory(this.path, { platform: this.#platform });
    // A disk that was unmounted during the listing has lost nothing.
    await this.#guard();
    const appeared = this.catalog.newIn(known, listed);
    return { lost: this.catalog.reconcile(known, listed), appeared };
  }

  /** Leaves a marker by which the other members recognise that they share this directory. */
  async mark(storeId: string): Promise<void> {
    await this.prepare(changesFolder);
    // Another member would find it empty while it is being rewritten.
    if (await this.isSharedWith(this.#member, storeId)) return;
    await this.#platform.files.writeFile(this.#markerOf(this.#member), storeId, { mode: 0o600 });
  }

  async isSharedWith(member: string, storeId: string): Promise<boolean> {
    return (await this.#platform.files.readFile(this.#markerOf(member), "utf8").catch(() => "")) === storeId;
  }

  /** Gives a synced temporary file its name. */
  async publishSnapshot(temporary: string, name: string, sizeBytes: number): Promise<void> {
    await this.#publish(temporary, { name, sizeBytes });
    await syncPath(this.path, { platform: this.#platform });
  }

  /** It is small and may carry a revocation, so it is written however little space is left. */
  writeRecoveryFile(name: string, content: Uint8Array): Promise<void> {
    return this.#writeSmallFile({ folder: recoveryFolder, purpose: "keys", name }, content);
  }

  writeHistoryFile(name: string, content: Uint8Array): Promise<void> {
    return this.#writeSmallFile({ folder: historiesFolder, purpose: "history", name }, content);
  }

  async forgetIfMissing(name: string): Promise<void> {
    await this.#guard();
    if ((await this.#platform.files.stat(join(this.path, name)).catch(ignoreMissing)) === undefined)
      this.catalog.remove(name);
  }

  /** The name is not synced: if it is lost in a power cut, the changes are still in the store's history. */
  async writeSegment(name: string, content: Uint8Array): Promise<void> {
    await this.#publish(await this.#writeTemporary(content), { name, sizeBytes: content.length });
    await this.#replaceCheckpoint(undefined);
  }

  /**
   * Saves quiet changes under a hidden name, which is not uploaded. After a restart they connect the last segment to a
   * revision that has not been compacted.
   */
  async writeCheckpoint(name: string, content: Uint8Array): Promise<void> {
    const path = join(this.path, changesFolder, checkpointPrefix + name.slice(changesFolder.length));
    await this.#platform.files.rename(await this.#writeTemporary(content), path);
    await this.#replaceCheckpoint(path);
  }

  /** Turns the checkpoints of this cluster's earlier runs into segments. Another member may do so at the same time. */
  async adoptCheckpoints(isOwn: (series: string) => boolean): Promise<void> {
    const folder = join(this.path, changesFolder);
    for (const entry of await namesIn(this.#platform, folder)) {
      const segment = parseSegmentName(changesFolder + entry.slice(checkpointPrefix.length));
      if (entry.startsWith(checkpointPrefix) && segment !== undefined && isOwn(segment.series))
        await this.#platform.files.rename(join(folder, entry), join(this.path, segment.name)).catch(ignoreMissing);
    }
  }

  /** What replaces them is made durable first. */
  async remove(names: readonly string[]): Promise<void> {
    const paths = names.map((name) => join(this.path, name));
    for (const folder of new Set(paths.map(dirname))) await syncPath(folder, { platform: this.#platform });
    for (const name of names) this.catalog.remove(name);
    for (const path of paths) await this.#platform.files.rm(path, { force: true });
  }

  async #writeSmallFile(
    { folder, purpose, name }: Readonly<Record<"folder" | "purpose" | "name", string>>,
    content: Uint8Array,
  ): Promise<void> {
    await this.prepare(folder);
    const temporary = this.temporaryPath(purpose);
    await this.#platform.files.writeFile(temporary, content, { mode: 0o600, flush: true });
    await this.#publish(temporary, { name, sizeBytes: content.length });
    await syncPath(join(this.path, folder), { platform: this.#platform });
  }

  async #publish(temporary: string, file: StoredFile): Promise<void> {
    await this.#platform.files.rename(temporary, join(this.path, file.name));
    this.catalog.add(file);
  }

  async #writeTemporary(content: Uint8Array): Promise<string> {
    await this.prepare(changesFolder);
    await requireFreeSpace(this.#platform, this.path, content.length + freeBytesMin);
    const temporary = this.temporaryPath("segment");
    await this.#platform.files.writeFile(temporary, content, { mode: 0o600, flush: true });
    return temporary;
  }

  async #replaceCheckpoint(path: string | undefined): Promise<void> {
    if (this.#checkpoint !== undefined && this.#checkpoint !== path)
      await this.#platform.files.rm(this.#checkpoint, { force: true });
    this.#checkpoint = path;
  }

  #markerOf(member: string): string {
    return join(this.path, changesFolder, `.member-${encodeURIComponent(member)}`);
  }
}

/** @throws BackupError */
export async function requireFreeSpace(platform: Platform, directory: string, neededBytes: number): Promise<void> {
  const { bavail, bsize } = await platform.files.statfs(directory);
  if (bavail * bsize >= neededBytes) return;
  const needed = Math.ceil(neededBytes / 2 ** 20);
  throw new BackupError(`${directory} has less than ${needed} MiB free; free some space or choose another directory`);
}
