// The snapshots that the console saves into its working directory. They belong to no schedule, so no catalog has them.
import { readdir, stat } from "node:fs/promises";
import { resolve } from "node:path";
import type { Backups } from "@triarch/console-model";
import { bytesText } from "@triarch/reporting";

/** The page proposes such a name, so these are also found after a restart. Any other `.db` file may be no snapshot. */
const proposedName = /^triarch-[\d-]+T\d{6}\.db$/;
/** The oldest name is dropped. */
const namesMax = 500;

export class SavedSnapshots {
  #names: readonly string[] = [];

  add(name: string): void {
    this.#names = [...this.#names, name].slice(-namesMax);
  }

  /** Those that still exist, newest first. */
  async list(): Promise<Backups["saved"]> {
    // A directory that cannot be listed must not hide the scheduled backups.
    const found = (await readdir(".").catch(() => [])).filter((name) => proposedName.test(name));
    const names = new Set([...this.#names, ...found.sort().slice(-namesMax)]);
    const rows = await Promise.all(
      [...names].map(async (name) => {
        const stats = await stat(name).catch(() => undefined);
        return stats ? [{ file: resolve(name), atMs: stats.mtimeMs, size: bytesText(stats.size) }] : [];
      }),
    );
    return rows.flat().sort((left, right) => right.atMs - left.atMs);
  }
}
