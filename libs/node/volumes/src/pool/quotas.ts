// Project quotas. The id of a volume's project is the inode number of its root, which no tenant can change.
import type { Platform } from "@triarch/platform";
import { runProgram, script } from "../programs/program.ts";
import { confined } from "../programs/sandbox.ts";
import { VolumeError } from "../programs/volume-error.ts";

export interface QuotaUse {
  readonly usedBytes: number;
  readonly inodesUsed: number;
}

const timeoutMs = 60_000;
const walkTimeoutMs = 1_800_000;

/** Files take space that the limit on blocks does not count. This is four times what ext4 allows by default. */
export function inodesMaxOf(limitBytes: number): number {
  return Math.max(65_536, Math.ceil(limitBytes / 4_096));
}

export class Quotas {
  readonly #platform: Platform;
  readonly #pool: string;

  constructor(platform: Platform, pool: string) {
    this.#platform = platform;
    this.#pool = pool;
  }

  /** Makes a folder a project, with all that is in it. A file's owner can move it to another, so this is also a repair. */
  async claim(folder: string): Promise<void> {
    // xfs_io's own walk would wait at a FIFO. Files may vanish meanwhile.
    const text = `
      project="chproj $(${projectOf("/data")})"
      xfs_io -r -c "$project" -c 'chattr +P' /data
      each() { find /data -mindepth 1 -xdev -type "$1" -print0 | xargs -0 -r -n 200 xfs_io -r -n "\${@:2}" || true; }
      each d -c "$project" -c 'chattr +P'
      each f -c "$project"`;
    const signal = this.#platform.timers.timeout(walkTimeoutMs);
    const command = confined({ writable: { "/data": folder } }, script(text));
    await runProgram(this.#platform, command, { signal, purpose: "account for the volume's files" });
  }

  /** @param limitBytes undefined lifts the limit */
  async limit(folder: string, limitBytes: number | undefined): Promise<void> {
    const [blocks, inodes] =
      limitBytes === undefined ? [0, 0] : [Math.ceil(limitBytes / 4_096) * 4, inodesMaxOf(limitBytes)];
    const text = `xfs_quota -x -c "limit -p bhard=${blocks}k ihard=${inodes} $(${projectOf('"$2"')})" "$1"`;
    await this.#run("limit the volume's size", text, folder);
  }

  async use(folder: string): Promise<QuotaUse> {
    const text = `id=$(${projectOf('"$2"')}); xfs_quota -x -c "report -p -b -i -n -N -L $id -U $id" "$1"`;
    const output = await this.#run("measure the volume", text, folder);
    // The id, and for blocks and for inodes: used, soft, hard, warnings and [grace].
    const [, kibibytes, inodes] = /^#\d+\s+(\d+)\s.*?\]\s+(\d+)\s/m.exec(output) ?? [];
    if (kibibytes === undefined) throw new VolumeError("program", "xfs_quota has not reported the volume's project");
    return { usedBytes: Number(kibibytes) * 1_024, inodesUsed: Number(inodes) };
  }

  #run(purpose: string, text: string, folder: string): Promise<string> {
    const signal = this.#platform.timers.timeout(timeoutMs);
    return runProgram(this.#platform, script(text, this.#pool, folder), { signal, purpose });
  }
}

/** A shell command that prints it. An id has 32 bits, and some programs take it for signed. */
function projectOf(folder: string): string {
  return `echo $(( $(stat -c %i -- ${folder}) % 2147483647 ))`;
}
