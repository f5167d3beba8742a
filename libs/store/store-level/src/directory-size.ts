// The size of a database's files. A large database has thousands of tables, and the size is read often. LevelDB never
// changes a finished table, so each is measured once. The calls share the thread pool with the WAL's `fdatasync`, so only
// one is in flight at a time.
import { join } from "node:path";
import type { Platform } from "@triarch/platform";

/** Tables are numbered in the order of their creation, and only the newest can still be growing. */
const growingTablesMax = 4;

export class DirectorySize {
  readonly #platform: Platform;
  readonly #directory: string;
  readonly #sizeOf: (path: string) => Promise<number>;
  /** By file name. It holds only tables that existed at the last measurement. */
  #finishedTables = new Map<string, number>();

  constructor(platform: Platform, directory: string, sizeOf = (path: string) => fileSize(platform, path)) {
    this.#platform = platform;
    this.#directory = directory;
    this.#sizeOf = sizeOf;
  }

  async measure(): Promise<number> {
    const names = await this.#platform.files.readdir(this.#directory);
    const tables = names.filter((name) => name.endsWith(".ldb"));
    tables.sort((left, right) => Number.parseInt(left) - Number.parseInt(right));
    const finished = new Set(tables.slice(0, -growingTablesMax));
    const finishedTables = new Map<string, number>();
    let totalBytes = 0;
    for (const name of names) {
      const sizeBytes = this.#finishedTables.get(name) ?? (await this.#sizeOf(join(this.#directory, name)));
      if (finished.has(name)) finishedTables.set(name, sizeBytes);
      totalBytes += sizeBytes;
    }
    this.#finishedTables = finishedTables;
    return totalBytes;
  }
}

async function fileSize(platform: Platform, path: string): Promise<number> {
  try {
    return (await platform.files.stat(path)).size;
  } catch {
    return 0; // removed by LevelDB since it was listed
  }
}
