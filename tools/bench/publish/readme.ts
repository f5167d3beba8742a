// The README's figures and sample drill output, against the saved results.
import type { Results } from "./results.ts";
import { headlines, type Row } from "./rows.ts";
import { summarize } from "./summary.ts";

/** Each figure is found by the words before it. It is the row's median, in seconds with two significant digits. */
const figures: readonly { readonly words: string; readonly row: Row }[] = [
  { words: "Services avoid it after", row: headlines.service },
  { words: "Deployments are whole after", row: headlines.deployment },
  { words: "fenced and moved after", row: headlines.statefulSet },
  { words: "accepts writes again after", row: headlines.postgresql },
  { words: "writes resume after", row: headlines.virtualIp },
  { words: "are continuous,", row: headlines.backupLag },
];

const codeBlock = /^```.*\n([^]*?)^```$/gm;
const anyFigure = /\d[\d,.]*\s+(?:(?:ms|s|times|[kMG]i?B)\b|%)/g;

function patternOf(words: string): RegExp {
  return new RegExp(`(?<=${words.replaceAll(" ", "\\s+")}\\s+)[\\d.]+\\s+s\\b`, "g");
}

export function renderReadme(readme: string, results: Results): string {
  return figures.reduce((text, { words, row }) => {
    const medianMs = summarize(results(row.part), row.measure).ours.median;
    return text.replace(patternOf(words), `${Number((medianMs / 1_000).toPrecision(2))} s`);
  }, readme);
}

/** What `renderReadme` cannot fix. */
export function readmeProblems(readme: string, results: Results): string[] {
  const prose = readme.replace(codeBlock, "");
  const missing = figures.filter(({ words }) => !patternOf(words).test(prose));
  const rest = figures.reduce((text, { words }) => text.replace(patternOf(words), ""), prose);
  return [
    ...missing.map(({ words }) => `the README has no figure after "${words}"; update tools/bench/publish/readme.ts`),
    ...(rest.match(anyFigure) ?? []).map(
      (figure) => `the README's "${figure}" is not in tools/bench/publish/readme.ts`,
    ),
    ...[...readme.matchAll(codeBlock)].flatMap(([, block = ""]) => sampleProblems(block, results)),
  ];
}

/** The values in a drill's output must all be those of one saved round of that drill. */
function sampleProblems(block: string, results: Results): string[] {
  const drill = /^([\w-]+): passed$/m.exec(block)?.[1];
  if (drill === undefined) return [];
  const lines = [...block.matchAll(/^(\S.*?) {2,}([\d.]+)\b/gm)];
  const shown = new Map(lines.map(([, label, value]) => [`${drill}: ${label}`, Number(value)]));
  shown.set(`${drill}: passed`, 1);
  const isSaved = [...results("drills"), ...results("machine-loss")].some(({ measures }) => {
    const valuesOf = (name: string): readonly (number | null)[] =>
      measures.find((measure) => measure.name === name)?.ours ?? [];
    const isShown = (round: number): boolean => [...shown].every(([name, value]) => valuesOf(name)[round] === value);
    return valuesOf(`${drill}: passed`).keys().some(isShown);
  });
  return isSaved ? [] : [`the README's output of ${drill} is not that of a round in tools/bench/results`];
}
