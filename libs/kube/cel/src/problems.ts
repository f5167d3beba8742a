// What is wrong with an expression, in the words and the layout of CEL's Go implementation, which clients see.

export interface CelProblem {
  /** Offset in the expression, in UTF-16 units. -1 in an empty expression. */
  readonly at: number;
  readonly text: string;
}

const problemsMax = 100;
/** Longer lines are not shown. */
const lineMax = 16_384;

/** One text of all problems, by their place; of the same place in the order in which they were found. */
export function problemsText(expression: string, problems: readonly CelProblem[]): string {
  const sorted = problems.toSorted((left, right) => left.at - right.at);
  const shown = sorted.slice(0, problemsMax).map((problem) => problemText(expression, problem));
  const rest = problems.length - shown.length;
  return [...shown, ...(rest > 0 ? [`${rest} more errors were truncated`] : [])].join("\n");
}

function problemText(expression: string, { at, text }: CelProblem): string {
  const start = expression.lastIndexOf("\n", at - 1) + 1;
  const line = at < 0 ? 1 : expression.slice(0, start).split("\n").length;
  const before = [...expression.slice(start, Math.max(at, 0))];
  const head = `ERROR: <input>:${line}:${at < 0 ? 0 : before.length + 1}: ${text}`;
  const end = expression.indexOf("\n", start);
  const shown = expression.slice(start, end < 0 ? undefined : end).replaceAll("\t", " ");
  if (expression === "" || shown.length > lineMax) return head;
  const marker = (character: string | undefined, narrow: string, wide: string): string =>
    character !== undefined && character > "\u007f" ? wide : narrow;
  const dots = before.map((character) => marker(character, ".", "\uff0e")).join("");
  const under = [...shown][before.length];
  return `${head}\n | ${shown}\n | ${dots}${marker(under, "^", "\uff3e")}`;
}
