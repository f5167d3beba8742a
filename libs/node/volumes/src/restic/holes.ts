// restic 0.14 fills every hole of a sparse file, and later versions those that follow data in the same chunk. The restored
// files could then exceed the size of the volume that they came from.
import type { Platform } from "@triarch/platform";
import { runProgram, script } from "../programs/program.ts";
import { confined } from "../programs/sandbox.ts";

/**
 * Small files are many, so grep selects those with a block of zeros. It holds a whole line in memory, so it gets no large
 * ones. Digging changes a file's time and drops its capabilities, so those are put back.
 */
const digScript = `
cd /target
[ -d data ] || exit 0
trap 'rm -rf zeros files attributes' EXIT
truncate -s 4096 zeros
{
  find data -type f -size +1M -print0
  find data -type f -size +3k ! -size +1M -print0 | xargs -0r sh -c 'grep -laZFf zeros -- "$@" || [ $? = 1 ]' sh
} > files
keep() { xargs -0r cp --attributes-only --preserve=timestamps,xattr --parents -t "$1" -- < /target/files; }
mkdir attributes
keep attributes
xargs -0r -n 1 -P 2 fallocate --dig-holes -- < files
(cd attributes; keep /target)`;

/** Turns each block of zeros into a hole. @param target has the files in its subfolder `data` */
export async function digHoles(platform: Platform, target: string, signal: AbortSignal): Promise<void> {
  const command = confined({ writable: { "/target": target } }, script(digScript));
  await runProgram(platform, command, { signal, purpose: "restore the files' holes" });
}
