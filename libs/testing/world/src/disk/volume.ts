// One file system, modelled on ext4 with data=ordered: its directory operations become durable in order.
import type { Simulation } from "../time/simulation.ts";
import { pageBytes, writeBackMs } from "./content.ts";
import { Directory, RegularFile } from "./inode.ts";

/** A full journal commits its oldest operation. */
const journalLengthMax = 1024;

interface VolumeOptions {
  readonly simulation: Simulation;
  readonly wallMs: () => number;
  readonly dev: number;
  readonly type: "ext4" | "proc";
  readonly capacityBytes: number;
}

export class Volume {
  readonly simulation: Simulation;
  readonly wallMs: () => number;
  readonly dev: number;
  readonly type: "ext4" | "proc";
  readonly root: Directory;
  capacityBytes: number;
  /** The size of every file that is linked or open, in whole pages. Holes count. */
  usedBytes = 0;
  #journal: { readonly atMs: number; readonly undo: () => void }[] = [];
  #lastIno = 1;

  constructor(options: VolumeOptions) {
    this.simulation = options.simulation;
    this.wallMs = options.wallMs;
    this.dev = options.dev;
    this.type = options.type;
    this.capacityBytes = options.capacityBytes;
    this.root = new Directory(this, 0o755);
  }

  get freePages(): number {
    return Math.max(0, Math.floor((this.capacityBytes - this.usedBytes) / pageBytes));
  }

  nextIno(): number {
    return ++this.#lastIno;
  }

  /** Journals one atomic operation. */
  record(undo: () => void): void {
    this.#journal.push({ atMs: this.simulation.events.nowMs, undo });
    this.#writeBack();
  }

  commit(): void {
    this.#journal = [];
  }

  syncAll(): void {
    this.commit();
    for (const file of filesBelow(this.root)) file.content.sync();
  }

  powerCut(): void {
    const { rng } = this.simulation;
    this.#writeBack();
    const lost = this.#journal.slice(rng.int(this.#journal.length + 1));
    for (const { undo } of lost.toReversed()) undo();
    this.commit();
    for (const file of filesBelow(this.root)) {
      file.content.powerCut(rng);
      file.updateUsage();
    }
  }

  #writeBack(): void {
    const journal = this.#journal;
    const dueMs = this.simulation.events.nowMs - writeBackMs;
    while (journal.length > journalLengthMax || (journal[0]?.atMs ?? Infinity) <= dueMs) journal.shift();
  }
}

function* filesBelow(directory: Directory): Generator<RegularFile> {
  for (const inode of directory.entries.values()) {
    if (inode instanceof RegularFile) yield inode;
    else if (inode instanceof Directory) yield* filesBelow(inode);
  }
}
