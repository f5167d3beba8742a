// A rotating log file. Lines that arrive during a write are batched into the next one. A full file is renamed with a
// timestamp (`audit-2026-01-02T03-04-05.006Z.log`), and the oldest such files are deleted.
import type { FileHandle } from "node:fs/promises";
import { basename, dirname, extname, join } from "node:path";
import type { Clock } from "@triarch/base";
import type { Platform } from "@triarch/platform";

export interface LogFileOptions {
  readonly path: string;
  /** The size at which the file is rotated. A line is never split. */
  readonly sizeBytesMax: number;
  /** The number of rotated files to keep. */
  readonly backupsMax: number;
  readonly clock: Clock;
  /** Reports lines that were dropped because the disk was too slow or a write failed. */
  readonly onLost: (lines: number, why: string) => void;
}

/** Maximum buffered data. Further lines are dropped, so that requests never block and memory stays bounded. */
export const waitingBytesMax = 16 * 1024 * 1024;

export class LogFile {
  readonly #platform: Platform;
  readonly #options: LogFileOptions;
  #waiting: string[] = [];
  #waitingBytes = 0;
  #lost = 0;
  #writing: Promise<void> | undefined;
  #handle: FileHandle | undefined;
  #sizeBytes = 0;

  constructor(platform: Platform, options: LogFileOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** @param line the text without a trailing newline */
  write(line: string): void {
    if (this.#waitingBytes + line.length > waitingBytesMax) {
      this.#lost += 1;
      return;
    }
    this.#waiting.push(line);
    this.#waitingBytes += line.length;
    this.#writing ??= this.#writeAll();
  }

  /** Resolves when all buffered lines are in the file. */
  async flushed(): Promise<void> {
    while (this.#writing !== undefined) await this.#writing;
  }

  async close(): Promise<void> {
    await this.flushed();
    await this.#handle?.close();
    this.#handle = undefined;
  }

  async #writeAll(): Promise<void> {
    await Promise.resolve(); // batch the lines of one event loop turn
    while (this.#waiting.length > 0) {
      const lines = this.#waiting;
      [this.#waiting, this.#waitingBytes] = [[], 0];
      try {
        await this.#append(Buffer.from(`${lines.join("\n")}\n`));
      } catch (error) {
        this.#options.onLost(lines.length, String(error));
      }
      if (this.#lost > 0) this.#options.onLost(this.#lost, "the disk is slower than the requests");
      this.#lost = 0;
    }
    // Clear this synchronously after the last check of the buffer, or a line could be left unwritten until the next.
    this.#writing = undefined;
  }

  async #append(bytes: Uint8Array): Promise<void> {
    const { sizeBytesMax } = this.#options;
    let handle = this.#handle ?? (await this.#open());
    if (this.#sizeBytes > 0 && this.#sizeBytes + bytes.length > sizeBytesMax) handle = await this.#rotate(handle);
    await handle.appendFile(bytes);
    this.#sizeBytes += bytes.length;
  }

  async #open(): Promise<FileHandle> {
    const { path } = this.#options;
    await this.#platform.files.mkdir(dirname(path), { recursive: true });
    const handle = await this.#platform.files.open(path, "a", 0o600);
    this.#handle = handle;
    this.#sizeBytes = (await handle.stat()).size;
    return handle;
  }

  async #rotate(full: FileHandle): Promise<FileHandle> {
    const { path, clock, backupsMax } = this.#options;
    this.#handle = undefined;
    await full.close();
    const extension = extname(path);
    const [folder, stem] = [dirname(path), `${basename(path, extension)}-`];
    const time = new Date(clock.nowMs()).toISOString().replaceAll(":", "-");
    await this.#platform.files.rename(path, join(folder, `${stem}${time}${extension}`));
    const isBackup = (name: string): boolean =>
      name.startsWith(stem) && name.endsWith(extension) && /^\d{4}-\d\d-\d\dT/.test(name.slice(stem.length));
    const backups = (await this.#platform.files.readdir(folder)).filter(isBackup).sort();
    for (const name of backups.slice(0, Math.max(0, backups.length - backupsMax)))
      await this.#platform.files.rm(join(folder, name));
    return this.#open();
  }
}
