// Generates the parts of docs/reference/performance.md that stand between `<!--begin:NAME-->` and `<!--end-->`.
import { table } from "../../reference/markdown.ts";
import { short } from "../figures.ts";
import { parts, type Part } from "./published-set.ts";
import type { Results } from "./results.ts";
import { controllersAct, rowTables, writeGap, type Row, type RowTable } from "./rows.ts";
import type { SavedRun } from "./saved-runs.ts";
import { summarize, type Spread } from "./summary.ts";

const marked = /^<!--begin:(.*?)-->\n[^]*?^<!--end-->$/gm;
const list = new Intl.ListFormat("en-GB");

/** @throws Error if the markers are not those of the generated parts, or if a run lacks a measure */
export function renderPage(page: string, results: Results): string {
  const generated = new Map([
    ["conditions", conditions(parts.flatMap(results))],
    ["drills", drillsTable(results)],
    ...Object.entries(rowTables).map(([name, rows]) => [name, rowTable(rows, results)] as const),
  ]);
  const found = [...page.matchAll(marked)].map(([, name = ""]) => name).sort();
  const wanted = [...generated.keys()].sort();
  if (found.join() !== wanted.join()) throw new Error(`the page must have one marker each for: ${wanted.join(", ")}`);
  return page.replace(marked, (_, name: string) => `<!--begin:${name}-->\n${generated.get(name)}\n<!--end-->`);
}

function conditions(runs: readonly SavedRun[]): string {
  const versions = versionsOf(runs);
  const machines = distinct(runs.map(({ cpu }) => `${cpu.count} cores (${cpu.model})`));
  const busiest = Math.max(...runs.map(({ busyPercent }) => busyPercent));
  return `The figures are of triarch ${versions}, on ${machines} that were at most ${busiest} % busy before each run.`;
}

function drillsTable(results: Results): string {
  const runs = results("drills");
  const names = runs[0]?.measures.map(({ name }) => name) ?? [];
  const drills = names.flatMap((name) => /^(.*): passed$/.exec(name)?.[1] ?? []);
  const rows = drills.map((drill) => {
    const cell = (label: string): string => medianAndWorst(summarize(runs, `${drill}: ${label}`).ours, "cost");
    return [`\`${drill}\``, cell(writeGap), cell(controllersAct)];
  });
  const head = ["drill", "longest write gap, ms", "controllers act after, ms"];
  return `${table(head, rows)}\n\n${caption(["drills"], results)}`;
}

function rowTable({ heading, rows }: RowTable, results: Results): string {
  const summaries = rows.map((row) => ({ row, ...summarize(results(row.part), row.measure) }));
  const hasPeer = summaries.some(({ peer }) => peer !== undefined);
  const cells = summaries.map(({ row: { label, kind }, samples, ours, peer, ratio }) => {
    const format = (spread: Spread): string =>
      samples === 1 ? formatValue(spread.median, kind) : medianAndWorst(spread, kind);
    const compared = [peer === undefined ? "" : format(peer), ratio === undefined ? "" : ratioAndRange(ratio)];
    return [label, format(ours), ...(hasPeer ? compared : [])];
  });
  const head = [heading, ...(hasPeer ? ["triarch", "peer", "ratio"] : ["measured"])];
  const used = rows.map(({ part }) => part);
  return `${table(head, cells)}\n\n${caption([...new Set(used)], results)}`;
}

function caption(used: readonly Part[], results: Results): string {
  const runs = used.flatMap(results);
  const peers = runs.flatMap((run) => run.peers);
  const versions = versionsOf(runs);
  const ofVersion = versions === versionsOf(parts.flatMap(results)) ? "" : ` on ${versions}`;
  const command = `From \`npm run bench -- published ${used.join(" ")}\`${ofVersion}`;
  const source = peers.length === 0 ? `${command}.` : `${command}, with ${distinct(peers)}.`;
  const verdicts = runs.flatMap(({ measures }) => measures.filter(({ name }) => name.endsWith(": passed")));
  const drills = verdicts.flatMap(({ ours }) => ours);
  if (drills.length === 0) return source;
  return `${source} Of ${drills.length} drills, ${drills.filter((passed) => passed === 1).length} passed.`;
}

function medianAndWorst({ median, lowest, highest }: Spread, kind: Row["kind"]): string {
  return `${formatValue(median, kind)} (${formatValue(kind === "rate" ? lowest : highest, kind)})`;
}

function formatValue(value: number, kind: Row["kind"]): string {
  return short(kind === "seconds" ? value / 1_000 : value);
}

function ratioAndRange({ median, lowest, highest }: Spread): string {
  return `${median.toFixed(2)} (${lowest.toFixed(2)}–${highest.toFixed(2)})`;
}

function versionsOf(runs: readonly SavedRun[]): string {
  return distinct(runs.map(({ version }) => version));
}

function distinct(texts: readonly string[]): string {
  return list.format(new Set(texts));
}
