// Updates a standby with an archive of outbox.ts. It writes in place, because clones would fragment the large files.
//
// Invariants:
// I1. The standby changes only after the whole update is on the disk and has been renamed from `incoming` to `pending`.
// I2. Applying `pending` can be repeated. While that folder exists, the standby is not used.
// I3. The holder is not trusted. Its archive is unpacked into `tar`, and what reads that sees nothing but it and `data`.
import { join } from "node:path";
import type { Platform } from "@triarch/platform";
import { xfsIo } from "../points/extent-maps.ts";
import { listTree } from "../points/listings.ts";
import { discard, type Home } from "../pool/home.ts";
import { Program, runProgram, script, type Command } from "../programs/program.ts";
import { confined, inBackground, pathFunctions, tarFlags } from "../programs/sandbox.ts";
import { VolumeError } from "../programs/volume-error.ts";
import { shapeOf } from "./change-plan.ts";
import { readStored, writeRecord, writeStored, type Update } from "./copy-record.ts";

export class Inbox {
  readonly #platform: Platform;
  readonly #home: Home;
  readonly #signal: AbortSignal;
  readonly #isUrgent: boolean;

  /** @param isUrgent a pod waits for it */
  constructor(platform: Platform, home: Home, { signal, isUrgent }: { signal: AbortSignal; isUrgent: boolean }) {
    this.#platform = platform;
    this.#home = home;
    this.#signal = signal;
    this.#isUrgent = isUrgent;
  }

  /** @param archive must throw unless it is whole, because tar takes one that was cut at a member's end for that */
  async stage(archive: AsyncIterable<Buffer>, update: Update): Promise<void> {
    const [incoming, folder] = [this.#path("incoming"), this.#path("incoming/tar")];
    await this.#run("begin an update", script('umask 077; rm -rf -- "$1"; mkdir -p -- "$2"', incoming, folder));
    const text = `tar -x -p ${tarFlags} --delay-directory-restore --warning=no-timestamp -C /in; cat > /dev/null`;
    const command = this.#prioritized(confined({ writable: { "/in": folder } }, script(text)));
    using tar = new Program(this.#platform, command, { signal: this.#signal, purpose: "unpack the changes" });
    tar.stdout.resume();
    const receive = async (): Promise<void> => {
      for await (const chunk of archive) await new Promise((resolve) => tar.stdin.write(chunk, resolve));
      tar.stdin.end();
    };
    await Promise.all([receive(), tar.succeeded()]);
    const check = `${pathFunctions}\nis_folder "$1/data" || { echo it has no root >&2; exit 1; }; sync -f -- "$1"`;
    await this.#run("write the changes to the disk", script(check, folder));
    await writeStored(this.#platform, join(incoming, "update"), update, this.#signal);
  }

  /** I1 */
  async commit(): Promise<void> {
    await this.#run("commit an update", script('cd -- "$1"; mv -T incoming pending; sync .', this.#home.work));
  }

  drop(): Promise<void> {
    return discard(this.#platform, this.#path("incoming"), this.#signal);
  }

  /** @throws VolumeError "invalid" if the result differs from the volume. The standby then has no copy. */
  async apply(): Promise<void> {
    const [pending, { data, work }] = [this.#path("pending"), this.#home];
    const update = await readStored<Update>(this.#platform, join(pending, "update"), this.#signal);
    if (update === undefined) throw new VolumeError("program", `${pending} has no description`);
    const { record, isPartial, shape } = update;
    const patching = script(applyScript, `/data/.triarch-${record.copy?.id}`);
    const confinement = { writable: { "/data": data, "/in": join(pending, "tar") } };
    await this.#run("update the standby", isPartial ? confined(confinement, patching) : script(replaceScript, work));
    const isEqual =
      shape === undefined ||
      shape === shapeOf(await listTree(this.#platform, { folder: data, isLive: false }, this.#signal));
    await writeRecord(this.#platform, this.#home, isEqual ? record : { ...record, copy: undefined }, this.#signal);
    await discard(this.#platform, pending, this.#signal);
    if (!isEqual) throw new VolumeError("invalid", "its files differed from the volume's, so they are copied again");
  }

  async #run(purpose: string, command: Command): Promise<void> {
    await runProgram(this.#platform, this.#prioritized(command), { signal: this.#signal, purpose });
  }

  #prioritized(command: Command): Command {
    return this.#isUrgent ? command : inBackground(command);
  }

  #path(name: string): string {
    return join(this.#home.work, name);
  }
}

const replaceScript = `
cd -- "$1"
[ -e pending/tar/data ] || exit 0
[ ! -e data ] || mv -T data pending/replaced
mv -T pending/tar/data data; sync -f .`;

/** The holder sends only numbers for xfs_io. */
const spanCommands = String.raw`
s|^o \([0-9]*\)$|open \1|p
s|^t \([0-9]*\)$|truncate \1|p
s|^p \([0-9]* [0-9]*\)$|fpunch \1|p
s|^w \([0-9]*\) \([0-9]*\) \([0-9]\{1,7\}\)$|pwrite -q -b \3 -i /in/ranges -s \1 \2 \3|p`;

/**
 * The patched files have a second name in $1 meanwhile. Every file that rsync finds in place is one of those,
 * or a long one that cp has just written: rsync would read its holes, which takes minutes for each 100 GB.
 */
const applyScript = `
each_patch() {
  while read -rd '' number && IFS= read -rd '' former && IFS= read -rd '' path; do "$1"; done < /in/patches
}
hold() { ln -fPT -- "/data/$former" "$held/$number"; }
place() { ln -fPT -- "$held/$number" "/data/$path"; }
merge() { rsync -aHAXS --numeric-ids --modify-window=-1 --size-only --inplace --force "$1/" "$2/"; }
held=$1
if [ -s /in/patches ] && [ ! -e /in/held ]; then mkdir -p -- "$held"; each_patch hold; : > /in/held; fi
if [ ! -e /in/applied ]; then
  (cd /data; xargs -0 -r rm -rf --) < /in/removals
  (cd /in/data; find . -type f -size +64M -links 1 -exec cp --parents --reflink=never -t /data -- '{}' +)
  merge /in/data /data
  if [ -s /in/patches ]; then
    sed -n '${spanCommands}' /in/spans | (${xfsIo('"$held"', true, ">/dev/null")})
    merge /in/stubs "$held"
    each_patch place
  fi
  sync -f /data; : > /in/applied
fi
if [ -s /in/patches ]; then rm -rf -- "$held"; merge /in/data /data; fi
sync -f /data`;
