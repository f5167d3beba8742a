// The holder's side of one standby, in the volume's folder sent/NODE:
//
//   copy-ID/    the listing of the copy with that id. The standby has the newest, or the one before
//   large/KEY   a clone of each large file in those. Its blocks show which ranges have been written since
//   out/        the changes that are being sent
//
// Changes are one tar archive: `data` with all that is sent whole, and `removals`. For the patched files it has `patches` with
// their numbers and names, `spans` and `ranges` with their new content, and `stubs` with their attributes.
import { join } from "node:path";
import type { Platform } from "@triarch/platform";
import type { CapturedVolume } from "../points/capture.ts";
import { namesOf } from "../points/capture-folder.ts";
import { readMaps, xfsIo } from "../points/extent-maps.ts";
import { listTree, readStamps, stampsOf } from "../points/listings.ts";
import { stampTickMs } from "../points/point-builder.ts";
import { isLargeFile, planCopy, sizeOf, type Listing } from "../points/tree-plan.ts";
import { discard, type Home } from "../pool/home.ts";
import { Program, runProgram, script, type Command } from "../programs/program.ts";
import { confined, inBackground, tarFlags } from "../programs/sandbox.ts";
import { VolumeError } from "../programs/volume-error.ts";
import { keyOf, largestFirst, planChanges, planPatch, shapeOf, withoutRecentStamps } from "./change-plan.ts";
import type { Patch } from "./change-plan.ts";

/** `captured`: from `out`, after a capture. `still`: from the volume, which no pod uses. `live`: from the volume, at no one moment. */
export type ChangeSource = "captured" | "still" | "live";

export interface Changes {
  /** False if the holder does not know the standby's copy, and sends all. */
  readonly isPartial: boolean;
  readonly sizeBytes: number;
  /** Of the volume, unless it is `live`. */
  readonly shape: number | undefined;
  /** @returns a program that prints the archive, and the exit codes of its success */
  open(): { readonly tar: Program; readonly codes: readonly number[] };
}

const clonesMax = 500;
/** A pod waits for these. */
const firstClonesMax = 200;
const recentMs = 10_000;
/** Measuring delays the archive, during which a live volume changes, so it is only done where holes can matter. */
const measuredBytesMin = 64 * 2 ** 20;

export class Outbox {
  readonly #platform: Platform;
  readonly #home: Home;
  readonly #signal: AbortSignal;
  /** Relative to `work`. */
  readonly #folder: string;

  /** @param node like every id, a word as `wordOf` returns it */
  constructor(platform: Platform, home: Home, node: string, signal: AbortSignal) {
    this.#platform = platform;
    this.#home = home;
    this.#signal = signal;
    this.#folder = `sent/${node}`;
  }

  /** Removes what an earlier transfer has left. @returns the volume's part of a capture */
  async begin(since: string | undefined): Promise<CapturedVolume> {
    const command = script('umask 077; mkdir -p -- "$1/large"; rm -rf -- "$1/out"', this.#path());
    await runProgram(this.#platform, command, { signal: this.#signal, purpose: "begin a copy" });
    const changes = { since: since && `${this.#folder}/copy-${since}`, into: `${this.#folder}/out` };
    return { home: this.#home, changes };
  }

  /** After `begin`. @param id of the new copy. @returns undefined if nothing has changed */
  async pack(since: string | undefined, id: string, source: ChangeSource): Promise<Changes | undefined> {
    const base = since === undefined ? undefined : await this.#readStamps(`copy-${since}`);
    const listedAtMs = this.#platform.clock.nowMs();
    const current = await this.#list(source);
    const keys = (await this.#run("list the clones", "ls large")).split("\n");
    const plan = planChanges(base ?? new Map(), current, new Set(source === "live" ? [] : keys));
    if (plan === undefined) return undefined;
    const root = source === "captured" ? `/home/${this.#folder}/out/data` : "/home/data";
    const cloned = source === "captured" ? plan.largePaths.slice(0, clonesMax) : [];
    const stored = source === "live" ? withoutRecentStamps(current, listedAtMs - recentMs) : current;
    const needed = new Set(
      [base, current].flatMap((listing) => [...(listing?.values() ?? [])].filter(isLargeFile)).map(keyOf),
    );
    await this.#write("prepare a copy", packScript, [id, since ?? "", root], {
      stamps: stampsOf(stored),
      entries: namesOf(plan.entries.map((path) => join("data", path))),
      removals: namesOf(plan.removals),
      patches: recordsOf(plan.patches.map(({ formerPath, path }, number) => [`${number}`, formerPath, path])),
      clones: recordsOf(cloned.map((path) => [keyOf(current.get(path) ?? ""), path])),
      unneeded: namesOf(keys.filter((key) => key !== "" && !needed.has(key))),
    });
    const rangeBytes = plan.patches.length === 0 ? 0 : await this.#packRanges(plan.patches, root);
    const holeBytes = await this.#holeBytesOf(plan.entries, current, source);
    return {
      isPartial: base !== undefined,
      sizeBytes: plan.entryBytes - holeBytes + rangeBytes,
      shape: source === "live" ? undefined : shapeOf(current),
      open: () => ({ tar: this.#archiver(source), codes: source === "live" ? [0, 1] : [0] }),
    };
  }

  end(signal: AbortSignal): Promise<void> {
    return discard(this.#platform, this.#path("out"), signal);
  }

  /** For a volume that has arrived, and that no pod uses yet: notes that the node's copy with this id is equal to it. */
  async beginWith(id: string): Promise<void> {
    await this.begin(undefined);
    const listing = await listTree(this.#platform, { folder: this.#home.data, isLive: false }, this.#signal);
    const cloned = largestFirst(listing.keys(), listing).slice(0, firstClonesMax);
    await this.#write("note the volume's first state", firstStateScript, [id], {
      stamps: stampsOf(listing),
      clones: recordsOf(cloned.map((path) => [keyOf(listing.get(path) ?? ""), path])),
    });
    await this.#platform.timers.sleep(stampTickMs);
  }

  async #list(source: ChangeSource): Promise<Listing> {
    if (source === "captured") {
      const listing = await this.#readStamps("out");
      if (listing === undefined) throw new VolumeError("program", "the captured changes have no listing");
      return listing;
    }
    const { data } = this.#home;
    const listing = await listTree(this.#platform, { folder: data, isLive: source === "live" }, this.#signal);
    // Pending writes get their blocks, and the next write to a mapped page changes its file's time again.
    await runProgram(this.#platform, ["sync", "-f", "--", data], { signal: this.#signal, purpose: "sync the volume" });
    await this.#platform.timers.sleep(stampTickMs);
    return listing;
  }

  /** A listing has the lengths of files, but holes and further hard links need no room in the archive or on the standby. */
  async #holeBytesOf(entries: readonly string[], listing: Listing, source: ChangeSource): Promise<number> {
    const paths = entries.filter((path) => sizeOf(listing.get(path)) >= measuredBytesMin);
    if (paths.length === 0) return 0;
    // du fails for a file of a live volume that has vanished, and still prints the total.
    const text = "cd /data; { du -0 -B1 -c --files0-from=- || true; } | tail -z -n 1";
    const command = confined({ readOnly: { "/data": this.#dataOf(source) } }, script(text));
    using du = new Program(this.#platform, command, { signal: this.#signal, purpose: "measure the large files" });
    const usedBytes = parseInt((await du.finish(namesOf(paths))).toString(), 10);
    const lengthBytes = paths.reduce((sum, path) => sum + sizeOf(listing.get(path)), 0);
    return usedBytes < lengthBytes ? lengthBytes - usedBytes : 0;
  }

  /** @returns their size */
  async #packRanges(patches: readonly Patch[], root: string): Promise<number> {
    const names = patches.flatMap(({ formerKey }, number) => [`links/${number}`, `../large/${formerKey}`]);
    using mapper = this.#start("list the large files' extents", xfsIo("out", true, ">&3"));
    const maps = await readMaps(mapper, names, false);
    let placeBytes = 0;
    const plans = patches.map(({ sizeBytes }, number) => {
      const [now, former] = names.slice(2 * number, 2 * number + 2).map((name) => maps.get(name));
      if (now === undefined || former === undefined)
        throw new VolumeError("program", "xfs_io has not listed a file's extents");
      const plan = planPatch({ number, sizeBytes, placeBytes }, now, former);
      placeBytes = plan.endBytes;
      return plan;
    });
    const stubs = patches.map(({ sizeBytes }, number) => `open -f stubs/${number}\ntruncate ${sizeBytes}\nclose`);
    const linesOf = (lines: readonly string[]): Buffer => Buffer.from(`${lines.join("\n")}\n`);
    await this.#write("read the large files' changes", rangesScript, [root], {
      spans: linesOf(plans.flatMap(({ spans }) => spans)),
      commands: linesOf([...stubs, "open -f ranges", ...plans.flatMap(({ reads }) => reads)]),
    });
    return placeBytes;
  }

  #archiver(source: ChangeSource): Program {
    const data = this.#dataOf(source);
    const tolerance = source === "live" ? "--ignore-failed-read --warning=none" : "";
    const text = `exec tar -c -b 128 --sparse ${tarFlags} ${tolerance} -C /source --no-recursion --null -T /out/entries \
      --recursion -C /out removals patches spans ranges stubs`;
    const command = confined({ readOnly: { "/source/data": data, "/out": this.#path("out") } }, script(text));
    const options = { signal: this.#signal, purpose: "read the changes" };
    const tar = new Program(this.#platform, source === "still" ? command : inBackground(command), options);
    tar.stdin.end();
    return tar;
  }

  /** Writes the files into `out`, and then runs the script. */
  async #write(purpose: string, text: string, args: readonly string[], files: Record<string, Buffer>): Promise<void> {
    const reads = Object.entries(files).map(([name, { length }]) => `head -c ${length} > out/${name}\n`);
    using program = this.#start(purpose, `mkdir -p out\n${reads.join("")}${text}`, args);
    await program.finish(Buffer.concat(Object.values(files)));
  }

  async #run(purpose: string, text: string): Promise<string> {
    using program = this.#start(purpose, text);
    return (await program.finish()).toString();
  }

  #start(purpose: string, text: string, args: readonly string[] = []): Program {
    const inFolder: Command = script(`cd "/home/$1"; shift; ${text}`, this.#folder, ...args);
    const command = confined({ writable: { "/home": this.#home.work } }, inFolder);
    return new Program(this.#platform, command, { signal: this.#signal, purpose });
  }

  #readStamps(name: string): Promise<Listing | undefined> {
    return readStamps(this.#platform, this.#path(name), this.#signal);
  }

  #dataOf(source: ChangeSource): string {
    return source === "captured" ? this.#path("out/data") : this.#home.data;
  }

  #path(name = ""): string {
    return join(this.#home.work, this.#folder, name);
  }
}

/** Whether the volume is still as it was in the copy with that id. No pod may use it. */
export async function isUnchangedSince(
  platform: Platform,
  home: Home,
  id: string,
  signal: AbortSignal,
): Promise<boolean> {
  const find = script('for folder in "$1"/sent/*/"copy-$2"; do printf %s "$folder"; break; done', home.work, id);
  const folder = await runProgram(platform, find, { signal, purpose: "find a listing" });
  const then = await readStamps(platform, folder, signal);
  if (then === undefined) return false;
  return planCopy(then, await listTree(platform, { folder: home.data, isLive: false }, signal)) === undefined;
}

/** Frees the clones that are kept for other nodes. Their listings stay, as evidence of what each has. */
export async function dropClones(
  platform: Platform,
  { work }: Home,
  keptNodes: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const text = `
    for folder in "$1"/sent/*; do
      [[ " $2 " == *" \${folder##*/} "* ]] || rm -rf --one-file-system -- "$folder/large" "$folder/out"
    done`;
  const command = inBackground(script(text, work, keptNodes.join(" ")));
  await runProgram(platform, command, { signal, purpose: "remove a standby's clones" });
}

function recordsOf(records: readonly (readonly string[])[]): Buffer {
  return Buffer.from(records.map((fields) => `${fields.join("\0")}\0`).join(""), "latin1");
}

const eachClone = (command: string): string =>
  `while read -rd '' key && IFS= read -rd '' path; do ${command}; done < out/clones`;
const eachPatch = (command: string): string =>
  `while read -rd '' number && IFS= read -rd '' _ && IFS= read -rd '' path; do ${command}; done < out/patches`;

/** A standby that is ahead of its holder's listings would look like one whose holder has gone back in time. */
const keepStamps = 'mkdir -p "copy-$1"; gzip -1 < out/stamps > "copy-$1/stamps"; sync "copy-$1/stamps" "copy-$1" .';

const packScript = `
${keepStamps}
for folder in copy-*; do [[ $folder == "copy-$1" || $folder == "copy-$2" ]] || rm -rf -- "$folder"; done
(cd large; xargs -0 -r rm -f --) < out/unneeded
mkdir out/links out/stubs; : > out/spans; : > out/ranges
${eachClone('ln -fT -- "$3/$path" "large/$key"')}
${eachPatch('ln -sT -- "$3/$path" "out/links/$number"')}`;

const rangesScript = `
(${xfsIo("out", true, ">/dev/null")}) < out/commands
${eachPatch('cp -aT --attributes-only -- "$1/$path" "out/stubs/$number"')}`;

const firstStateScript = `
rm -rf large copy-*; mkdir large
${eachClone('cp --reflink=always -T -- "/home/data/$path" "large/$key"')}
sync -f .
${keepStamps}
rm -rf out`;
