// The error of a deletion that would destroy volumes. Pure.
import type { HeldVolume } from "@triarch/host-files";
import { OperationError } from "@triarch/reporting";

const volumesNamedMax = 20;

export function onlyCopyError(
  held: readonly HeldVolume[],
  { root, startCommand }: { readonly root: string; readonly startCommand: string },
): OperationError {
  const lines = held
    .slice(0, volumesNamedMax)
    .map(({ path, claim }) => `  ${claim === undefined ? "a volume" : `claim ${claim}`} in ${path}`);
  if (held.length > lines.length) lines.push(`  and ${held.length - lines.length} more`);
  const dataDir = `--data-dir ${/^[\w/.-]+$/.test(root) ? root : `'${root.replaceAll("'", "'\\''")}'`}`;
  const message = [
    "triarch is stopped, but nothing was deleted, because the data directory has the only copy of:",
    ...lines,
  ];
  return new OperationError("onlyCopy", message.join("\n"), {
    remedy:
      `copy the files that you need, and then run \`triarch down ${dataDir} --delete-data --delete-volumes\`; ` +
      `or start it again with \`triarch ${startCommand} ${dataDir}\``,
  });
}
