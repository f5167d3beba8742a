// Puts staged files into a volume, and keeps what they replace in replaced/TIME/: `data`, and for a file or folder `path`.
//
// Invariants:
// I1. While ROOT/.switching/VOLUME exists, no pod may use the volume. It holds the `Switch`, and each step can be
//     repeated, so a switch that a power cut has interrupted is finished later.
// I2. Nothing is removed from the volume before its copy in `replaced` is on the disk.
import { basename, join } from "node:path";
import { jsonObjectOf, switchMarkOf } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { discard, publish, timesIn, type Home } from "../pool/home.ts";
import { Program, runProgram, script, type Command } from "../programs/program.ts";
import { confined, pathFunctions } from "../programs/sandbox.ts";
import { VolumeError } from "../programs/volume-error.ts";

export interface Switch {
  /** Of the request. */
  readonly id: string;
  /** Absent for the whole volume. */
  readonly path?: string | undefined;
  /** The time that the files are of. */
  readonly ofMs?: number | undefined;
  /** Names the replaced files. */
  readonly atMs: number;
}

export interface Replaced {
  readonly atMs: number;
  readonly path: string | undefined;
  /** Their root. */
  readonly data: string;
}

/** The volume is as it was. */
const rolledBackCode = 9;

export class Switcher {
  readonly #platform: Platform;
  readonly #home: Home;
  readonly #signal: AbortSignal;
  readonly #mark: string;
  readonly #record: string;

  constructor(platform: Platform, home: Home, signal: AbortSignal) {
    this.#platform = platform;
    this.#home = home;
    this.#signal = signal;
    this.#mark = switchMarkOf(home.root, basename(home.path));
    this.#record = join(home.work, "restored");
  }

  /** The switch that was begun and not finished. */
  unfinished(): Promise<Switch | undefined> {
    return this.#read(this.#mark);
  }

  /** The last one that was finished. */
  finished(): Promise<Switch | undefined> {
    return this.#read(this.#record);
  }

  async lastReplaced(): Promise<Replaced | undefined> {
    const [atMs] = await timesIn(this.#platform, join(this.#home.work, "replaced"), this.#signal);
    if (atMs === undefined) return undefined;
    const folder = join(this.#home.work, "replaced", String(atMs));
    const path = await this.#run("read the replaced files", script(readIfPresent, join(folder, "path")));
    return { atMs, path: path || undefined, data: join(folder, "data") };
  }

  /**
   * @returns the shortest part of the path that the volume lacks, or undefined if it has the path
   * @throws VolumeError "invalid" if the path cannot be restored in place
   */
  async missingPart(path: string | undefined): Promise<string | undefined> {
    const { kind, data } = this.#home;
    if (path === undefined) {
      const text = 'if [ -L "$1" ] || mountpoint -q -- "$1"; then echo elsewhere; fi';
      if (kind === "pooled" || (await this.#run("examine the volume", script(text, data))) === "") return undefined;
      throw new VolumeError("invalid", `${data} is a link or a mount point; restore with --path, or to a new claim`);
    }
    const command = confined({ readOnly: { "/live": data } }, script(pathFunctions + findMissingScript, path));
    const output = await this.#run("examine the volume", command);
    if (output === "present") return undefined;
    if (output.startsWith("missing:")) return output.slice("missing:".length);
    const cause = `in the volume, a parent of ${path} is a link or a file`;
    throw new VolumeError("invalid", `${cause}; restore that parent, or give the path that the link leads to`);
  }

  /** Whether the path is a folder in the volume, and something else in the staged files. */
  async replacesFolderByFile(path: string): Promise<boolean> {
    const text = `
      if has "$live" "$1" && is_folder "$live/$1" && ! is_folder "staged/data/$1"; then printf yes; fi`;
    return (await this.#run("examine the volume", this.#confined(text, path))) === "yes";
  }

  /** For a volume without a directory. */
  async create(step: Switch): Promise<void> {
    const { kind, data, work } = this.#home;
    await this.#write(this.#record, step);
    // In a pool, an earlier attempt may have come this far. A plain volume may have a link that leads nowhere.
    const clear = kind === "pooled" ? 'rm -rf -- "$2"' : '[ ! -L "$2" ] || rm -- "$2"';
    await this.#run(
      "place the volume",
      script(`${clear}; mv -T -- "$1/staged/data" "$2"; sync -f -- "$2"`, work, data),
    );
    await publish(this.#platform, this.#home, this.#signal);
    await this.#clear();
  }

  /** Adds what the volume lacks, beside running pods. @returns false if one of them has created it meanwhile */
  async add(step: Switch & { readonly path: string }): Promise<boolean> {
    const output = await this.#run("add the files", this.#confined(addScript, step.path, String(step.atMs)));
    if (output !== "added") return false;
    await this.#write(this.#record, step);
    await this.#clear();
    return true;
  }

  /** The volume's pods must be stopped (I1). @throws VolumeError "invalid" if it has left the volume as it was */
  async replace(step: Switch): Promise<void> {
    const { data, work } = this.#home;
    await this.#write(this.#mark, step);
    const command =
      step.path === undefined
        ? script(replaceAllScript, work, data, String(step.atMs))
        : this.#confined(replacePathScript, step.path, String(step.atMs));
    using program = new Program(this.#platform, command, { signal: this.#signal, purpose: "replace the files" });
    const failure = await program.finish().then(
      () => undefined,
      (error: unknown) => error as Error,
    );
    if (failure !== undefined && (await program.exitCode()) !== rolledBackCode) throw failure;
    if (failure === undefined) await this.#write(this.#record, step);
    await this.#run("end the restore", script('rm -f -- "$1"; sync -- "${1%/*}"', this.#mark));
    if (failure !== undefined) throw new VolumeError("invalid", `${failure.message}. The volume is as it was`);
  }

  #clear(): Promise<void> {
    return discard(this.#platform, join(this.#home.work, "staged"), this.#signal);
  }

  async #read(file: string): Promise<Switch | undefined> {
    const stored = jsonObjectOf(await this.#run(`read ${file}`, script(readIfPresent, file)));
    if (stored === undefined || stored["formatVersion"] === 1) return stored as Switch | undefined;
    throw new VolumeError("program", `${file} is of a later release; upgrade this node`);
  }

  async #write(file: string, step: Switch): Promise<void> {
    await this.#run(`write ${file}`, script(writeScript, file, JSON.stringify({ ...step, formatVersion: 1 })));
  }

  #confined(text: string, ...args: readonly string[]): Command {
    const { kind, data, work } = this.#home;
    const writable = { "/home": work, ...(kind === "plain" && { "/plain": data }) };
    const preamble = `${pathFunctions}\ncd /home; live=${kind === "plain" ? "/plain" : "/home/data"}`;
    return confined({ writable, hidden: ["/home/points"] }, script(preamble + text, ...args));
  }

  #run(purpose: string, command: Command): Promise<string> {
    return runProgram(this.#platform, command, { signal: this.#signal, purpose });
  }
}

const readIfPresent = '[ ! -e "$1" ] || cat -- "$1"';

const writeScript = `
mkdir -p -- "\${1%/*}"
new=\${1%/*}/.\${1##*/}
echo "$2" > "$new"; sync -- "$new"; mv -T -- "$new" "$1"; sync -f -- "$1"`;

const findMissingScript = `
part= rest=$1
while :; do
  part+=\${rest%%/*}
  if ! has /live "$part"; then printf 'missing:%s' "$part"; exit; fi
  if [[ $rest != */* ]]; then printf present; exit; fi
  if ! is_folder "/live/$part"; then printf blocked; exit; fi
  part+=/ rest=\${rest#*/}
done`;

/** It appears whole, and never in place of something that a pod has written. An undo then removes it. */
const addScript = `
new=$(dirname -- "$live/$1")/.triarch-restoring
trap 'rm -rf -- "$new"' EXIT
rm -rf -- "$new"
cp -aT --reflink=auto -- "staged/data/$1" "$new"
sync -f "$live"
mv -nT -- "$new" "$live/$1" || true
if [ -e "$new" ] || [ -L "$new" ]; then exit 0; fi
rm -rf replaced/.new; mkdir -p replaced/.new/data; printf %s "$1" > replaced/.new/path
sync -f . "$live"; mv -T replaced/.new "replaced/$2"
printf added`;

const replaceAllScript = `
[ -e "$1/staged/data" ] || exit 0
mkdir -p -- "$1/replaced/$3"
[ ! -e "$2" ] || mv -T -- "$2" "$1/replaced/$3/data"
mv -T -- "$1/staged/data" "$2"
sync -f -- "$2"`;

const replacePathScript = `
keep() {
  rm -rf replaced/.new && mkdir -p replaced/.new/data && printf %s "$1" > replaced/.new/path &&
    { ! has "$live" "$1" || (cd "$live" && cp -a --reflink=auto --parents -- "./$1" /home/replaced/.new/data); } &&
    sync -f . && mv -T replaced/.new "replaced/$2" && sync -f .
}
put() { rm -rf -- "$live/$2" && { ! has "$1" "$2" || cp -aT --reflink=auto -- "$1/$2" "$live/$2"; } && sync -f "$live"; }
[ -e "replaced/$2" ] || keep "$@" || { rm -rf replaced/.new; exit ${rolledBackCode}; }
put staged/data "$1" || { put "replaced/$2/data" "$1"; rm -rf "replaced/$2"; exit ${rolledBackCode}; }`;
