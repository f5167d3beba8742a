// Runs xfs_io, and reads where the blocks of files are.
import { recordsOf, type Program } from "../programs/program.ts";
import { VolumeError } from "../programs/volume-error.ts";
import { addExtent, type ExtentMap } from "./extent-plan.ts";

/** Of all files together, which is about 100 MB. */
const extentsMax = 4_000_000;

/** Some versions exit with 0 after a failed command. */
export function xfsIo(folder: string, isStrict: boolean, redirection: string): string {
  const run = `exec 3>&1; cd ${folder}; errors=$(xfs_io 2>&1 ${redirection}) || errors="xfs_io: $errors"`;
  return isStrict ? `${run}; [ -z "$errors" ] || { echo "$errors" >&2; exit 1; }` : run;
}

/** @param isLive its pending writes must get their blocks first */
export async function readMaps(
  mapper: Program,
  names: readonly string[],
  isLive: boolean,
): Promise<Map<string, ExtentMap>> {
  // Only a clone waits for direct writes in flight. Unlike fdatasync, sync_range waits for neither the log nor a cache.
  const settle = (name: string): string =>
    `open -f barrier\nreflink -q ${name} 0 0 4096\nclose\nopen -rn ${name}\nsync_range -bwa 0 0`;
  mapper.stdin.end(names.map((name) => `${isLive ? settle(name) : `open -r ${name}`}\nfiemap\nclose\n`).join(""));
  const maps = new Map<string, ExtentMap>();
  let map: number[] = [];
  let lineCount = 0;
  for await (const lines of recordsOf(mapper.stdout, "\n")) {
    lineCount += lines.length;
    if (lineCount > extentsMax)
      throw new VolumeError("noPoint", `its large files have more than ${extentsMax} extents`);
    for (const line of lines) {
      if (line.startsWith("\t")) addExtent(map, line);
      else maps.set(line.slice(0, -1), (map = []));
    }
  }
  await mapper.succeeded();
  return maps;
}
