// The file that holds a pool, and the programs that change it. See space-plan.ts for its balloons.
//
// Invariants:
// I1. A range of the image is a hole only while a balloon that is on the disk owns it.
// I2. The image gets its name when it is formatted, and is never formatted or removed after it has held a volume.
// I3. No step begins while a program of an earlier one runs. After a timeout or a crash, that could still punch holes.
import { join } from "node:path";
import { volumePool } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { runProgram, script } from "../programs/program.ts";
import { VolumeError } from "../programs/volume-error.ts";
import { balloonBytes, complementOf, type Extent } from "./space-plan.ts";

/** On these, `fallocate` keeps its promise. The others allocate at each write, or are not a disk. */
const hostFileSystems = ["ext2/ext3", "xfs", "btrfs", "f2fs", "overlayfs"];
/** Two allocation groups of 4 GiB. A pool grows by further groups of that size, and many small ones would be slow. */
const firstSizeBytes = 8 * 2 ** 30;
const sectorBytes = 512;
const stepTimeoutMs = 120_000;

export class PoolImage {
  readonly file: string;
  readonly folder: string;
  readonly #platform: Platform;
  readonly #root: string;

  constructor(platform: Platform, root: string) {
    this.#platform = platform;
    this.#root = root;
    this.file = join(root, volumePool.image);
    this.folder = join(root, volumePool.folder);
  }

  /** I2. It is mounted once under its temporary name, which proves that this machine can. @throws VolumeError */
  async format(): Promise<void> {
    const type = (await this.#run("examine the disk", 'stat -f -c %T -- "$1"', [this.#root])).trim();
    if (!hostFileSystems.includes(type))
      throw new VolumeError("invalid", `${this.#root} is on ${type}, which cannot reserve space for a pool`);
    await this.#run("create a pool", formatScript, [this.file, this.folder, String(firstSizeBytes)]);
  }

  /** Idempotent. @returns whether it has quotas, which some kernels lack */
  async mount(): Promise<boolean> {
    const options = await this.#run("mount the pool", mountScript, [this.file, this.folder]);
    return options.trim().split(",").includes("prjquota");
  }

  /** @returns the balloons by name, with their extents in the image */
  async balloons(): Promise<ReadonlyMap<string, readonly Extent[]>> {
    const output = await this.#run("read the pool's balloons", listScript, [this.#balloonFolder]);
    const balloons = new Map<string, Extent[]>();
    let extents: Extent[] = [];
    for (const line of output.split("\n")) {
      const name = /^(\d+):$/.exec(line)?.[1];
      const [, first, last] = /^\s+\d+: \[\d+\.\.\d+\]: (\d+)\.\.(\d+)$/.exec(line)?.map(Number) ?? [];
      if (name !== undefined) balloons.set(name, (extents = []));
      else if (first !== undefined && last !== undefined)
        extents.push({ offsetBytes: first * sectorBytes, sizeBytes: (last - first + 1) * sectorBytes });
    }
    return balloons;
  }

  /** A writer may take the space first, so a balloon can stay smaller. */
  async inflate(names: readonly string[]): Promise<void> {
    const commands = names.map((name) => `open -f ${name}\nfalloc 0 ${balloonBytes}\nclose\n`).join("");
    await this.#run("return space to the disk", 'cd "$1"; xfs_io || true', [this.#balloonFolder], commands);
  }

  /** Their extents must have been allocated by `align` (I1). */
  async deflate(names: readonly string[]): Promise<void> {
    await this.#run("enlarge the pool", 'cd "$1"; shift; rm -f -- "$@"', [this.#balloonFolder, ...names]);
  }

  /** Makes these extents the image's holes, and allocates all the rest. */
  async align(holes: readonly Extent[], imageBytes: number): Promise<void> {
    const lines = (command: string, extents: readonly Extent[]): string =>
      extents.map(({ offsetBytes, sizeBytes }) => `${command} ${offsetBytes} ${sizeBytes}\n`).join("");
    const commands = `${lines("fpunch", holes)}${lines("falloc", complementOf(holes, imageBytes))}fsync\n`;
    // Some versions exit with 0 after a failed command, and it prints nothing else.
    const text = 'errors=$(xfs_io "$1" 2>&1) && [ -z "$errors" ] || { echo "$errors" >&2; exit 1; }';
    await this.#run("reserve the pool's space on the disk", text, [this.file], commands);
  }

  async extend(imageBytes: number, byBytes: number): Promise<void> {
    await this.#run("enlarge the pool", extendScript, [this.file, this.folder, String(imageBytes), String(byBytes)]);
  }

  get #balloonFolder(): string {
    return join(this.folder, "balloons");
  }

  #run(purpose: string, text: string, args: readonly string[], input?: string): Promise<string> {
    const signal = this.#platform.timers.timeout(stepTimeoutMs);
    const env = { ROOT: this.#root };
    return runProgram(this.#platform, script(lockScript + text, ...args), { purpose, signal, input, env });
  }
}

/** I3. Each child inherits the lock. */
const lockScript = `
exec 9< "$ROOT"
flock -n 9 || { echo "an earlier step still works on the pool" >&2; exit 1; }
`;

const formatScript = `
umask 077
new=$1.new
trap 'rm -f -- "$new"' EXIT
bwrap --die-with-parent --unshare-pid --ro-bind / / true
rm -f -- "$new"
touch -- "$new"
# On btrfs, an overwrite would otherwise need new space.
[ "$(stat -f -c %T -- "$new")" != btrfs ] || xfs_io -c 'chattr +C' "$new" 2>/dev/null || chattr +C "$new"
truncate -s "$3" -- "$new"
mkfs.xfs -q -K -m reflink=1,rmapbt=0 -d agcount=2 -i maxpct=0 "$new"
mkdir -p -- "$2"
unshare --mount --propagation private sh -c 'mount -t xfs -o loop "$1" "$2" && chmod 700 "$2" && mkdir "$2/volumes" "$2/balloons" && umount "$2"' sh "$new" "$2"
sync -- "$new"
ln -T -- "$new" "$1"
sync -- "\${1%/*}"`;

/** `mount` reuses the loop device of a pool that containers still hold, and frees it after the last unmount. */
const mountScript = `
mkdir -p -- "$2"
if ! mountpoint -q -- "$2"; then
  mount -t xfs -o loop,prjquota "$1" "$2" 2>/dev/null || mount -t xfs -o loop "$1" "$2"
  # Otherwise each page would be cached twice. A disk with large sectors does not allow it.
  losetup --direct-io=on "$(findmnt -fno SOURCE --mountpoint "$2")" || true
fi
findmnt -fno OPTIONS --mountpoint "$2"`;

/** Each is synced before its extents are known, and so before they become holes (I1). */
const listScript = `
cd "$1"
shopt -s nullglob
for name in *; do printf 'open %s\\nfsync\\nfiemap\\nclose\\n' "$name"; done | xfs_io`;

/** A failed allocation keeps what it got, which would fill the disk. */
const extendScript = `
fallocate -o "$3" -l "$4" -- "$1" || { truncate -s "$3" -- "$1"; exit 1; }
sync -- "$1"
losetup --set-capacity "$(findmnt -fno SOURCE --mountpoint "$2")"
xfs_growfs "$2" >/dev/null`;
