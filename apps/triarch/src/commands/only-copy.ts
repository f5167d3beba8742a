// The error of a deletion that would destroy volumes. Pure.
import { join } from "node:path";
import { volumePool } from "@triarch/apimachinery";
import type { HeldVolume } from "@triarch/host-files";
import { OperationError } from "@triarch/reporting";

const volumesNamedMax = 20;

interface OnlyCopyContext {
  readonly root: string;
  readonly startCommand: string;
  /** The folders of those volumes that have a pool. `down` has unmounted it, so their links lead nowhere. */
  readonly pools: readonly string[];
}

export function onlyCopyError(
  held: readonly HeldVolume[],
  { root, startCommand, pools }: OnlyCopyContext,
): OperationError {
  const lines = held
    .slice(0, volumesNamedMax)
    .map(({ path, claim }) => `  ${claim === undefined ? "a volume" : `claim ${claim}`} in ${path}${noteOn(path)}`);
  if (held.length > lines.length) lines.push(`  and ${held.length - lines.length} more`);
  const dataDir = `--data-dir ${quoted(root)}`;
  const mounts = pools.map(
    (folder) =>
      `\`mount -o loop ${quoted(join(folder, volumePool.image))} ${quoted(join(folder, volumePool.folder))}\``,
  );
  const access = mounts.length === 0 ? "" : `run ${mounts.join(" and ")} to reach the files, `;
  const message = [
    "triarch is stopped, but nothing was deleted, because the data directory has the only copy of:",
    ...lines,
  ];
  return new OperationError("onlyCopy", message.join("\n"), {
    remedy:
      `${access}copy the files that you need, and then run \`triarch down ${dataDir} --delete-data --delete-volumes\`; ` +
      `or start it again with \`triarch ${startCommand} ${dataDir}\``,
  });
}

function quoted(path: string): string {
  return /^[\w/.-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
}

function noteOn(path: string): string {
  return path.includes("/.standby/") ? ", unless `triarch volume list` on a server shows it on another node" : "";
}
