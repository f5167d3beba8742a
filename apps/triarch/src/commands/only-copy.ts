// The error of a deletion that would destroy volumes. Pure.
import { join } from "node:path";
import { volumePool } from "@triarch/apimachinery";
import type { HeldVolume } from "@triarch/host-files";
import { OperationError } from "@triarch/reporting";

const volumesNamedMax = 20;
const standbyNote =
  "A standby may be deleted if `triarch volume list` on a server shows its claim on a node that works";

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
  const lines = held.slice(0, volumesNamedMax).map(({ path, claim }) => {
    const name = claim === undefined ? "a volume" : `claim ${claim}`;
    return `  ${isStandby(path) ? `a standby of ${name}` : name} in ${path}`;
  });
  if (held.length > lines.length) lines.push(`  and ${held.length - lines.length} more`);
  const dataDir = `--data-dir ${quoted(root)}`;
  const mounts = pools.map(
    (folder) =>
      `\`mount -o loop ${quoted(join(folder, volumePool.image))} ${quoted(join(folder, volumePool.folder))}\``,
  );
  const access = mounts.length === 0 ? "" : `run ${mounts.join(" and ")} to reach the files, `;
  const areStandbys = held.every(({ path }) => isStandby(path));
  const message = [
    `triarch is stopped, but nothing was deleted, because the data directory has${areStandbys ? "" : " the only copy of"}:`,
    ...lines,
    ...(held.some(({ path }) => isStandby(path)) ? [standbyNote] : []),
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

function isStandby(path: string): boolean {
  return path.includes("/.standby/");
}
