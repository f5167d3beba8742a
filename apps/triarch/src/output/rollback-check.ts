// The text of `triarch upgrade --check-rollback`.
import type { RollbackCheck } from "@triarch/admin";
import { printable } from "@triarch/reporting";

/** The JSON output has all of them. */
const shownMax = 50;

export function describeRollbackCheck({ version, kubernetes, obstacles, hiddenKinds, notes }: RollbackCheck): string {
  const unchecked =
    hiddenKinds.length === 0
      ? []
      : [`Not checked, because the cluster already serves ${kubernetes}: ${hiddenKinds.join(", ")}.`];
  if (obstacles.length === 0)
    return [`No object stands in the way of a roll-back to ${version}.`, ...notes.map(printable), ...unchecked].join(
      "\n",
    );
  const lines = obstacles.slice(0, shownMax).map(({ kind, namespace, name, fields }) => {
    const what = fields.length === 0 ? "its kind" : fields.join(", ");
    return printable(`  ${kind} ${namespace === "" ? name : `${namespace}/${name}`}: ${what}`);
  });
  return [
    `These objects use what ${version} lacks. Change or delete them before a roll-back:`,
    ...lines,
    ...(obstacles.length > shownMax ? [`  and ${obstacles.length - shownMax} more, which \`-o json\` lists`] : []),
    ...notes.map(printable),
    ...unchecked,
  ].join("\n");
}
