// LevelDB's recovery skips a damaged block of its log and applies the later batches, so rows vanish while the applied
// index stays. `level` has no switch for paranoid checks, so the logs are checked here before LevelDB reads them.
// Source: LevelDB doc/log_format.md.
import { join } from "node:path";
import { crc32c } from "@triarch/base";
import type { Platform, WithPlatform } from "@triarch/platform";

const blockBytes = 32 * 1024;
const headerBytes = 7;
const fullRecord = 1;
const firstFragment = 2;

export interface LogHole {
  readonly name: string;
  readonly offset: number;
}

/**
 * Finds damage that is followed by a batch which LevelDB would apply. A damaged tail is not a hole: its rows are lost
 * together with their applied index, and Raft applies those entries again.
 */
export async function findLogHole(platform: Platform, directory: string): Promise<LogHole | undefined> {
  let damage: LogHole | undefined;
  for (const name of await logNames(platform, directory)) {
    const log = await platform.files.readFile(join(directory, name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return Buffer.alloc(0); // The database is in use; opening it reports that.
      throw error;
    });
    for (const { offset, type } of fragments(log)) {
      if (type === undefined) damage ??= { name, offset };
      else if (damage !== undefined && (type === fullRecord || type === firstFragment)) return damage;
    }
  }
  return undefined;
}

/** Rolls a copy of a database back to the last batch before a hole. @returns the hole, if there was one */
export async function truncateAtLogHole(directory: string, { platform }: WithPlatform): Promise<LogHole | undefined> {
  const hole = await findLogHole(platform, directory);
  if (hole === undefined) return undefined;
  const names = await logNames(platform, directory);
  for (const name of names.slice(names.indexOf(hole.name) + 1)) await platform.files.rm(join(directory, name));
  await platform.files.truncate(join(directory, hole.name), hole.offset);
  return hole;
}

async function logNames(platform: Platform, directory: string): Promise<string[]> {
  const names = (await platform.files.readdir(directory)).filter((name) => /^\d+\.log$/.test(name));
  return names.sort((left, right) => parseInt(left) - parseInt(right));
}

/** A damaged fragment has no type, and hides the rest of its block. */
function* fragments(log: Buffer): Generator<{ readonly offset: number; readonly type: number | undefined }> {
  for (let block = 0; block < log.length; block += blockBytes) {
    const blockEnd = Math.min(block + blockBytes, log.length);
    for (let offset = block; offset + headerBytes <= blockEnd;) {
      const end = offset + headerBytes + log.readUInt16LE(offset + 4);
      const valid = end <= blockEnd && masked(crc32c(log.subarray(offset + 6, end))) === log.readUInt32LE(offset);
      yield { offset, type: valid ? log[offset + 6] : undefined };
      offset = valid ? end : blockEnd;
    }
  }
}

function masked(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}
