// JUnit XML with one <testsuite> for each file.
import { count, type Outcome, type TestCase } from "./outcome.ts";

export function junit(outcomes: readonly Outcome[]): string {
  const lines = outcomes.flatMap((outcome) => [
    `<testsuite name="${escape(outcome.name)}" ${totals([outcome])}>`,
    ...outcome.cases.map((test) => testCase(outcome.name, test)),
    ...(outcome.output === "" ? [] : [`<system-out>${escape(outcome.output)}</system-out>`]),
    "</testsuite>",
  ]);
  return `<?xml version="1.0" encoding="UTF-8"?>\n<testsuites ${totals(outcomes)}>\n${lines.join("\n")}\n</testsuites>\n`;
}

function totals(outcomes: readonly Outcome[]): string {
  const tests = outcomes.flatMap(({ cases }) => cases).length;
  const time = seconds(outcomes.reduce((sum, { durationMs }) => sum + durationMs, 0));
  return `tests="${tests}" failures="${count(outcomes, "failed")}" skipped="${count(outcomes, "skipped")}" time="${time}"`;
}

function testCase(file: string, { name, result, skipReason = "", durationMs }: TestCase): string {
  const body = { passed: "", failed: "<failure/>", skipped: `<skipped message="${escape(skipReason)}"/>` }[result];
  return `<testcase classname="${escape(file)}" name="${escape(name)}" time="${seconds(durationMs)}">${body}</testcase>`;
}

function seconds(durationMs: number): string {
  return (durationMs / 1000).toFixed(3);
}

/** Drops the characters that XML cannot represent. */
function escape(text: string): string {
  return text.replace(/[^\t\n -\ufffd]/g, "").replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);
}
