// Puts a probe before each statement of a function, and keeps every statement on its line. Pure.
import { parseSync, Visitor, type Span, type Statement } from "oxc-parser";

export interface Probed {
  /** It needs `$hits` and `$hit` in scope. */
  readonly code: string;
  /** The line of each probe, in the order of their numbers. */
  readonly lines: readonly number[];
}

interface Insertion {
  readonly offset: number;
  readonly text: string;
}

/** A module's top level gets none: it runs at any import, and a probe there would keep the module in every bundle. */
export function addProbes(file: string, source: string, firstNumber: number): Probed {
  const lines: number[] = [];
  const openings: Insertion[] = [];
  const closings: Insertion[] = [];
  const probeOf = ({ start }: Span): string => {
    const number = firstNumber + lines.length;
    lines.push(source.slice(0, start).split("\n").length);
    return `$hits[${number}]||$hit(${number})`;
  };
  const enclose = ({ start, end }: Span, before: string, after: string): void => {
    openings.push({ offset: start, text: before });
    closings.unshift({ offset: end, text: after });
  };
  const probeAll = (statements: readonly Span[]): void => {
    for (const statement of statements) enclose(statement, `${probeOf(statement)};`, "");
  };
  const probeBranch = (branch: Statement | null): void => {
    if (branch !== null && branch.type !== "BlockStatement") enclose(branch, `{${probeOf(branch)};`, "}");
  };
  const probeLoop = ({ body }: { readonly body: Statement }): void => probeBranch(body);
  new Visitor({
    BlockStatement: ({ body }) => probeAll(body),
    SwitchCase: ({ consequent }) => probeAll(consequent),
    IfStatement: ({ consequent, alternate }) => [consequent, alternate].forEach(probeBranch),
    ForStatement: probeLoop,
    ForInStatement: probeLoop,
    ForOfStatement: probeLoop,
    WhileStatement: probeLoop,
    DoWhileStatement: probeLoop,
    ArrowFunctionExpression({ body }) {
      if (body.type !== "BlockStatement") enclose(body, `(${probeOf(body)},`, ")");
    },
  }).visit(parseSync(file, source).program);

  // The sort is stable, so at one offset the inner nodes close first, and the outer ones open first.
  const insertions = [...closings, ...openings].sort((left, right) => left.offset - right.offset);
  const parts = insertions.map(({ offset, text }, index) => source.slice(insertions[index - 1]?.offset, offset) + text);
  return { code: parts.join("") + source.slice(insertions.at(-1)?.offset), lines };
}

/**
 * The module with `$hits` and `$hit`. All processes share one file with a byte for each probe, and write it at the first
 * hit, so a process that is killed loses nothing. A browser, or a process that cannot reach the file, records nothing.
 */
export function recorderModule(hitsFile: string, probes: number): string {
  return `const { readFileSync, openSync, writeSync, closeSync } = globalThis.process?.getBuiltinModule?.("fs") ?? {};
const file = ${JSON.stringify(hitsFile)};
export const $hits = new Uint8Array(${probes});
try {
  $hits.set(readFileSync(file));
} catch {}
export function $hit(number) {
  $hits[number] = 1;
  try {
    const descriptor = openSync(file, "r+");
    writeSync(descriptor, $hits, number, 1, number);
    closeSync(descriptor);
  } catch {}
}
`;
}
