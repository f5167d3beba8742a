// An open database's directory: LOCK, CURRENT, and one file of batches. Every method is one atomic step.
import { join } from "node:path";
import { flagsOf } from "../arguments.ts";
import { codedError, ignoring, toError } from "../errors.ts";
import { RegularFile } from "../inode.ts";
import type { OpenFile } from "../open-file.ts";
import type { TaskDisk } from "../task-disk.ts";
import { makeDirectories } from "../trees.ts";
import { encodeBatch, replayBatches } from "./batches.ts";
import { Rows, type Change } from "./rows.ts";

const batchesName = "000002.ldb";
const temporaryName = "000001.dbtmp";
const currentContent = `${batchesName}\n`;
/** The file is compacted when it exceeds twice its live rows by this much. */
const garbageBytesMax = 4 * 2 ** 20;

export interface OpenOptions {
  readonly createIfMissing: boolean;
  readonly errorIfExists: boolean;
}

export class DatabaseFiles {
  readonly rows = new Rows();
  readonly #disk: TaskDisk;
  readonly #directory: string;
  readonly #unlock: () => void;
  #fd: number | undefined;
  /** A failed write may have left a part of a batch, so nothing may follow it. */
  #failure: Error | undefined;

  constructor(disk: TaskDisk, directory: string, options: OpenOptions) {
    this.#disk = disk;
    this.#directory = directory;
    if (options.createIfMissing) makeDirectories(disk.calls, directory);
    else ignoring(["EEXIST", "ENOENT", "ENOSPC"], () => disk.calls.mkdir(directory));
    this.#unlock = asLevel(() => lock(disk, join(directory, "LOCK")));
    try {
      asLevel(() => this.#recover(options));
    } catch (error) {
      this.close();
      throw error;
    }
  }

  write(changes: readonly Change[], sync: boolean): void {
    if (this.#failure !== undefined) throw this.#failure;
    const file = this.#batches();
    try {
      asLevel(() => file.writeAll(encodeBatch(changes)));
    } catch (error) {
      this.#failure = toError(error);
      throw error;
    }
    if (sync) file.sync();
    for (const change of changes) this.rows.apply(change);
    if (file.inode.sizeBytes > 2 * this.rows.sizeBytes + garbageBytesMax) this.compact();
  }

  /** As in LevelDB, a failure is reported by the writes that follow. */
  compact(): void {
    try {
      asLevel(() => {
        // The empty batch makes damage in the rows a corruption instead of a torn tail.
        this.#replace(batchesName, Buffer.concat([encodeBatch(this.rows.snapshot()), encodeBatch([])]));
        this.#openBatches();
      });
    } catch (error) {
      this.#failure ??= toError(error);
    }
  }

  close(): void {
    if (this.#fd !== undefined) this.#disk.descriptors.close(this.#fd);
    this.#unlock();
  }

  #recover({ createIfMissing, errorIfExists }: OpenOptions): void {
    const current = ignoring(["ENOENT"], () => this.#read("CURRENT").toString());
    if (current === undefined ? !createIfMissing : errorIfExists) {
      const reason =
        current === undefined ? "does not exist (create_if_missing is false)" : "exists (error_if_exists is true)";
      throw new Error(`Invalid argument: ${this.#directory}: ${reason}`);
    }
    if (current !== undefined && current !== currentContent)
      throw codedError("LEVEL_CORRUPTION", "Corruption: CURRENT file is invalid");
    const endOffset =
      current === undefined ? 0 : replayBatches(this.#read(batchesName), (change) => this.rows.apply(change));
    // LevelDB writes a new manifest at every open, so it cannot open on a full disk.
    this.#replace("CURRENT", Buffer.from(currentContent));
    this.#openBatches();
    this.#batches().truncate(endOffset);
    this.#batches().sync();
  }

  #read(name: string): Buffer {
    using file = this.#disk.calls.open(join(this.#directory, name), flagsOf("r"));
    return file.readToEnd();
  }

  #replace(name: string, content: Buffer): void {
    const { calls } = this.#disk;
    const temporary = join(this.#directory, temporaryName);
    using file = calls.open(temporary, flagsOf("w"));
    try {
      file.writeAll(content);
    } catch (error) {
      calls.unlink(temporary);
      throw error;
    }
    calls.rename(temporary, join(this.#directory, name));
    file.sync();
  }

  #openBatches(): void {
    const fd = this.#disk.open(join(this.#directory, batchesName), flagsOf("a"));
    if (this.#fd !== undefined) this.#disk.descriptors.close(this.#fd);
    this.#fd = fd;
  }

  #batches(): OpenFile {
    return this.#disk.descriptors.get(this.#fd ?? -1, "write");
  }
}

/** @returns a function that unlocks */
function lock(disk: TaskDisk, path: string): () => void {
  const { descriptors, task } = disk;
  if (descriptors.lockedPaths.has(path))
    throw codedError("LEVEL_LOCKED", `IO error: lock ${path}: already held by process`);
  const fd = disk.open(path, flagsOf("a+"));
  const { inode } = descriptors.get(fd, "fcntl");
  if (!(inode instanceof RegularFile) || (inode.lockOwner ?? descriptors) !== descriptors) {
    descriptors.close(fd);
    throw codedError("LEVEL_LOCKED", `IO error: lock ${path}: Resource temporarily unavailable`);
  }
  inode.lockOwner = descriptors;
  descriptors.lockedPaths.add(path);
  const withdrawCleanUp = task.onEnd(() => descriptors.lockedPaths.delete(path));
  return () => {
    withdrawCleanUp();
    descriptors.lockedPaths.delete(path);
    descriptors.close(fd);
  };
}

/** Reports a failed system call as `level` does. */
function asLevel<T>(run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof Error && "errno" in error)) throw error;
    throw codedError("LEVEL_IO_ERROR", `IO error: ${error.message}`);
  }
}
