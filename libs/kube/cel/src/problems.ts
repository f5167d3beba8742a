// Formats compile errors. Clients see them, so the wording and layout match cel-go.
import { characterCount } from "./values.ts";

export interface CelProblem {
  /** The offset in the expression in UTF-16 code units, or -1 if the expression is empty. */
  readonly at: number;
  readonly text: string;
}

export const problemsMax = 100;
/** Longer lines are not shown. */
const lineMax = 16_384;
/** Each error repeats its line. No further one is formatted after this many characters, which no response shows. */
const textLengthMax = 32_768;

/** Formats all errors, sorted by position. Errors at the same position stay in the order in which they were found. */
export function problemsText(expression: string, problems: readonly CelProblem[]): string {
  const sorted = problems.toSorted((left, right) => left.at - right.at);
  const shown: string[] = [];
  let length = 0;
  for (const problem of sorted.slice(0, problemsMax)) {
    if (length > textLengthMax) break;
    const text = problemText(expression, problem);
    shown.push(text);
    length += text.length;
  }
  const rest = problems.length - shown.length;
  return [...shown, ...(rest > 0 ? [`${rest} more errors were truncated`] : [])].join("\n");
}

function problemText(expression: string, { at, text }: CelProblem): string {
  const start = expression.lastIndexOf("\n", at - 1) + 1;
  const line = at < 0 ? 1 : expression.slice(0, start).split("\n").length;
  const before = expression.slice(start, Math.max(at, 0));
  const column = characterCount(before);
  const head = `ERROR: <input>:${line}:${at < 0 ? 0 : column + 1}: ${text}`;
  const end = expression.indexOf("\n", start);
  const shown = expression.slice(start, end < 0 ? undefined : end).replaceAll("\t", " ");
  if (expression === "" || shown.length > lineMax) return head;
  const marker = (character: string | undefined, narrow: string, wide: string): string =>
    character !== undefined && character > "\u007f" ? wide : narrow;
  const dots = Array.from(before, (character) => marker(character, ".", "\uff0e")).join("");
  const under = [...shown][column];
  return `${head}\n | ${shown}\n | ${dots}${marker(under, "^", "\uff3e")}`;
}
