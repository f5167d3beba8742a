// Builds one point of a pooled volume in its folder `capture`, in passes. Each pass lists the volume, clones what has
// changed into `delta`, and merges that into the point. Only the first two steps need the pods to be paused.
//
// Invariants:
// I1. The point shares its unchanged files with the one before, so no file in it is ever written to.
// I2. It gets its name only when it is on the disk, and equal to a listing that was taken while nothing could write.
import { join } from "node:path";
import type { Platform } from "@triarch/platform";
import type { Home } from "../pool/home.ts";
import { runProgram, script, type Program } from "../programs/program.ts";
import { confined, inBackground, tarFlags } from "../programs/sandbox.ts";
import { VolumeError } from "../programs/volume-error.ts";
import { CaptureFolder, namesOf } from "./capture-folder.ts";
import { readListing, readStamps, stampsOf } from "./listings.ts";
import { Mirrors } from "./mirrors.ts";
import { listingTests, planCopy, planMerge, rewrittenLargeFiles, type CopyPlan, type Listing } from "./tree-plan.ts";

/** The names for one `cp`, which keeps only the links among its own arguments. */
const batchBytesMax = 500_000;
const clonersMax = 2;
/** A change in the same tick of the kernel's clock as a listing would leave its stamp as it is. */
export const stampTickMs = 12;

/** The programs of the last pass, started in advance. */
export interface ReadyPass extends Disposable {
  /** Lists the volume, and clones its changes. */
  clone(signal: AbortSignal): Promise<void>;
  /** @throws VolumeError "noPoint" if the volume has changed during `clone` */
  merge(): Promise<void>;
}

export class PointBuilder {
  readonly #platform: Platform;
  readonly #home: Home;
  readonly #signal: AbortSignal;
  readonly #folder: CaptureFolder;
  readonly #mirrors: Mirrors;
  #held: Listing = new Map();
  /** The point whose files it links, relative to the volume's `work`. */
  #linked = "";

  constructor(platform: Platform, home: Home, signal: AbortSignal) {
    this.#platform = platform;
    this.#home = home;
    this.#signal = signal;
    this.#folder = new CaptureFolder(platform, home, signal);
    this.#mirrors = new Mirrors(this.#folder);
  }

  /**
   * @param previous a folder with a listing, relative to the volume's `work`
   * @param isThin the new point gets only what has changed since, with the parents of that
   * @returns whether the volume differs from that listing, or there is none
   */
  async startFrom(previous: string | undefined, isThin: boolean): Promise<boolean> {
    if (previous === undefined) return true;
    // Without its listing, nothing of it is used.
    const held = await readStamps(this.#platform, join(this.#home.work, previous), this.#signal);
    if (held === undefined) return true;
    [this.#linked, this.#held] = [isThin ? "" : previous, held];
    using lister = this.#lister("data");
    return planCopy(held, await readListing(lister, [0, 1])) !== undefined;
  }

  /** Empties the folder, and links the files of the previous point. */
  async begin(): Promise<void> {
    const text = `
      rm -rf capture; mkdir -p points capture/delta capture/mirrors
      if [ -n "$1" ]; then cp -al -- "$1/data" capture/data; else mkdir capture/data; fi`;
    await this.#withPoints("begin a point", text, this.#linked);
  }

  /** A pass while the pods run. @returns how many files and ranges it has cloned, and how long its listing took */
  async catchUp(): Promise<{ readonly changedCount: number; readonly listingMs: number }> {
    const { clock, timers } = this.#platform;
    const startedMs = clock.monotonicMs();
    using lister = this.#lister("data");
    // Files vanish meanwhile, which the programs report. The merge sees what is missing.
    const live = await readListing(lister, [0, 1]);
    const listingMs = clock.monotonicMs() - startedMs;
    const all = planCopy(this.#held, live);
    await timers.sleep(stampTickMs, { signal: this.#signal });
    if (all === undefined) return { changedCount: 0, listingMs };
    await this.#mirrors.add(rewrittenLargeFiles(this.#held, live, all));
    const { plan, mirrored } = this.#split(all, live);
    await this.#cloneAll(batchesOf(plan));
    using archiver = this.#archiver();
    await archiver.finish(namesOf(plan.folders), [0, 1, 2]);
    await this.#merge(live, plan);
    if (mirrored.length === 0) return { changedCount: plan.groups.length, listingMs };
    // It comes last, so that little changes between it and the pause.
    using sync = await this.#mirrors.prepare(false);
    return { changedCount: plan.groups.length + (await sync.run(live, mirrored)), listingMs };
  }

  async prepareLastPass(): Promise<ReadyPass> {
    using programs = new DisposableStack();
    const lister = programs.use(this.#lister("data"));
    const cloner = programs.use(this.#copier("--reflink=always"));
    const describer = programs.use(this.#copier("--attributes-only"));
    const archiver = programs.use(this.#archiver());
    const sync = programs.use(await this.#mirrors.prepare(true));
    await Promise.all([lister, cloner, describer, archiver].map((program) => program.ready()));
    const kept = programs.move();
    let taken: { readonly live: Listing; readonly all: CopyPlan; readonly mirrored: readonly string[] } | undefined;
    return {
      clone: async (signal) => {
        signal.addEventListener("abort", () => kept.dispose());
        const live = await readListing(lister, [0]);
        const all = planCopy(this.#held, live);
        if (all === undefined) return;
        const { plan, mirrored } = this.#split(all, live);
        const [batch, ...more] = batchesOf(plan);
        if (more.length > 0) throw new VolumeError("noPoint", "its files change faster than they can be cloned");
        // Both create the parents of their files.
        const copying = cloner.finish(batch).then(() => describer.finish(namesOf(mirrored)));
        await Promise.all([copying, sync.run(live, mirrored), archiver.finish(namesOf(plan.folders))]);
        taken = { live, all, mirrored };
      },
      merge: async () => {
        if (taken === undefined) return;
        await this.#mirrors.moveIntoDelta(taken.mirrored);
        if (!(await this.#merge(taken.live, taken.all)))
          throw new VolumeError("noPoint", "its files changed while its pods were paused");
      },
      [Symbol.dispose]: () => kept.dispose(),
    };
  }

  /** After a last pass that has failed. */
  async dropLastPass(): Promise<void> {
    await this.#folder.run("repeat a capture", "cd capture; rm -rf delta mirrors; mkdir delta mirrors");
    this.#mirrors.forget();
  }

  /** I2. @param folder relative to the volume's `work` */
  async finish(folder: string): Promise<void> {
    const text = `
      gzip -1 > capture/stamps; rm -rf capture/{delta,mirrors,folders.tar}
      sync -f .; mv -T capture "$1"; sync -- "\${1%/*}"`;
    await this.#withPoints("finish a point", text, folder, stampsOf(this.#held));
  }

  /** A clone costs the kernel's CPU time for each file, so several programs share the batches. */
  async #cloneAll(batches: readonly Buffer[]): Promise<void> {
    using programs = new DisposableStack();
    const rest = batches.values();
    const work = async (): Promise<void> => {
      for (const batch of rest)
        if (!programs.disposed) await programs.use(this.#copier("--reflink=always")).finish(batch, [0, 123]);
    };
    await Promise.all(Array.from({ length: clonersMax }, work));
  }

  #split(all: CopyPlan, live: Listing): { readonly plan: CopyPlan; readonly mirrored: readonly string[] } {
    const isMirrored = ([path = ""]: readonly string[]): boolean => this.#mirrors.serves(path, live);
    const groups = all.groups.filter((group) => !isMirrored(group));
    return { plan: { ...all, groups }, mirrored: all.groups.filter(isMirrored).flat() };
  }

  /** @returns whether the point is now what was listed */
  async #merge(live: Listing, plan: CopyPlan): Promise<boolean> {
    const unpack = `tar -x -p ${tarFlags} -f capture/folders.tar -C capture/delta`;
    await this.#folder.run("copy the volume's folders", unpack, undefined, [0, 2]);
    using lister = this.#lister("capture/delta");
    const { removals, listing, isExact } = planMerge(this.#held, live, plan, await readListing(lister, [0]));
    const text = this.#held.size === 0 ? firstMergeScript : mergeScript;
    await this.#folder.run("merge the changes into a point", text, namesOf(removals));
    this.#held = listing;
    return isExact;
  }

  /** It begins when its input ends. */
  #lister(folder: string): Program {
    const text = 'read -r _ || true; exec find "$@"';
    return this.#folder.start("list the volume's files", text, folder, "-xdev", "(", ...listingTests, ")");
  }

  #copier(flag: "--reflink=always" | "--attributes-only"): Program {
    const copy = `cp -a -x ${flag} --parents -t ../capture/delta --`;
    return this.#folder.start("clone the volume's files", `cd data; exec xargs -0 -r -x -s 1000000 ${copy}`);
  }

  /** `cp` cannot copy a folder without its content. */
  #archiver(): Program {
    const archive = `tar -c ${tarFlags} -f capture/folders.tar -C data --no-recursion --null -T -`;
    return this.#folder.start("read the volume's folders", `exec ${archive}`);
  }

  /** For scripts that touch no live file. The sandbox ends them with their caller, so none disturbs a later capture. */
  async #withPoints(purpose: string, text: string, folder: string, input?: Uint8Array): Promise<void> {
    const command = confined({ writable: { "/home": this.#home.work } }, script(`cd /home; ${text}`, folder));
    await runProgram(this.#platform, inBackground(command), { signal: this.#signal, purpose, input });
  }
}

const firstMergeScript = "cd capture; rmdir data; mv delta data; mkdir delta";
/** I1: every file that `delta` has was removed first. rsync links it, and gives each folder its exact attributes. */
const mergeScript = `
  cd capture
  (cd data; xargs -0 -r rm -rf --)
  rsync -aHAX --numeric-ids --modify-window=-1 --link-dest=/home/capture/delta delta/ data/
  rm -rf delta; mkdir delta`;

function batchesOf({ groups }: CopyPlan): readonly Buffer[] {
  const batches: string[][] = [];
  let sizeBytes = Infinity;
  for (const group of groups) {
    if (sizeBytes > batchBytesMax) {
      batches.push([]);
      sizeBytes = 0;
    }
    for (const path of group) batches.at(-1)?.push(path);
    sizeBytes += group.reduce((sum, path) => sum + path.length + 16, 0);
  }
  return batches.map(namesOf);
}
