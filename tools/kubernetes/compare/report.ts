// Prints a comparison as text or as JSON.
import type { Comparison } from "./comparison.ts";
import { type Area, areas, type Group } from "./difference.ts";
import type { Statistics } from "./differential/run.ts";

const lineCharactersMax = 600;
const kindsShownMax = 4;

export function reportText(version: string, { statistics, unexplained, known }: Comparison): string {
  const sections = areas.flatMap((area) => {
    const groups = unexplained.filter(({ first }) => first.area === area);
    return groups.length === 0 ? [] : [`${area} (${groups.length})`, ...groups.flatMap(groupLines), ""];
  });
  const lines = [
    `Differences read "Kubernetes ${version} -> triarch".`,
    "",
    ...sections,
    "Known differences",
    ...[...known].map(([reason, count]) => `${String(count).padStart(7)}  ${reason}`),
    "",
    ...statisticsLines(statistics),
    "",
    `Remaining work for Kubernetes ${version}`,
    ...Object.entries(remainingWork(unexplained)).map(([area, count]) => `${String(count).padStart(7)}  ${area}`),
  ];
  return `${lines.join("\n")}\n`;
}

export function reportJson(version: string, { statistics, unexplained, known }: Comparison): string {
  const differences = unexplained.map(({ first: { area, detail }, kinds, count, reproduction }) => ({
    area,
    detail,
    kinds: [...kinds],
    count,
    reproduction,
  }));
  const remaining = remainingWork(unexplained);
  return `${JSON.stringify({ version, remaining, statistics, known: Object.fromEntries(known), differences }, null, 2)}\n`;
}

/** The number of causes in each area. */
function remainingWork(groups: readonly Group[]): Readonly<Record<string, number>> {
  const countOf = (area: Area): number => groups.filter(({ first }) => first.area === area).length;
  return Object.fromEntries(areas.map((area) => [area, countOf(area)]));
}

function groupLines({ first, kinds, count, reproduction }: Group): readonly string[] {
  if (reproduction === undefined) return [`  ${first.kind} ${shortened(first.detail)}`];
  const more = kinds.size > kindsShownMax ? ` and ${kinds.size - kindsShownMax} more` : "";
  return [
    `  ${shortened(first.detail)}`,
    `      ${count} times, in ${[...kinds].slice(0, kindsShownMax).join(", ")}${more}`,
    ...reproduction.map((line) => `      ${shortened(line)}`),
  ];
}

function shortened(text: string): string {
  const line = text.replaceAll("\n", "\\n").replace(/(.)\1{19,}/g, (run, letter: string) => `${letter}{${run.length}}`);
  return line.length > lineCharactersMax ? `${line.slice(0, lineCharactersMax)}… (see --json)` : line;
}

function statisticsLines(statistics: Statistics): readonly string[] {
  const { objects, accepted, updates, protobuf, differing, transient, neverAccepted, inexpressible } = statistics;
  const obstacles = Object.entries(inexpressible).map(([field, count]) => `${field} (${count})`);
  return [
    `${objects} objects were sent: ${updates} as updates, and ${protobuf} as protobuf.`,
    `Kubernetes accepted ${accepted} (${Math.round((100 * accepted) / Math.max(objects, 1))} %).`,
    `Resources of which it accepted none: ${neverAccepted.join(", ") || "none"}.`,
    `${differing} objects have an unexplained difference. ${transient} more differed once, and not when sent again.`,
    `Sent as JSON, because triarch's protobuf encoder cannot express them: ${obstacles.sort().join(", ") || "none"}.`,
  ];
}
