// Go's YAML scanner ignores indentation inside flow collections and quoted scalars; the `yaml` package enforces it and
// has no option to turn that off. This file is the only one that touches the package's private members, and
// test/yaml.test.ts fails if an upgrade changes them.
import { type Composer, Lexer } from "yaml";

const looseStates = ["parseFlowCollection", "parseQuotedScalar"] as const;

type LexerInternals = Record<(typeof looseStates)[number], () => Generator<string, string>> & {
  /** The minimum indentation of the next line. */
  indentNext: number;
};

/** Splits `text` into tokens for `Parser.next`, accepting any indentation between brackets or quotes. */
export function lexLoosely(text: string): Iterable<string> {
  const lexer = new Lexer();
  const internals = lexer as unknown as LexerInternals;
  for (const state of looseStates) {
    const strict = internals[state].bind(lexer);
    internals[state] = function* () {
      const { indentNext } = internals;
      internals.indentNext = 0;
      const nextState = yield* strict();
      internals.indentNext = indentNext;
      return nextState;
    };
  }
  return lexer.lex(text);
}

/** Where the composer reports a problem: an offset, a range or a token. */
type ErrorSource = number | readonly number[] | { readonly offset: number };

/** Makes the composer throw its first error. It would otherwise build an Error, with its stack, for each bad token. */
export function stopAtFirstError(composer: Composer, errorAt: (offset: number, message: string) => Error): void {
  let first: Error | undefined;
  const onError = (source: ErrorSource, _code: string, message: string, isWarning?: boolean): void => {
    if (isWarning === true) return;
    // The composer catches what a collection throws, and reports it again.
    first ??= errorAt(offsetOf(source), message);
    throw first;
  };
  Object.assign(composer, { onError });
}

function offsetOf(source: ErrorSource): number {
  if (typeof source === "number") return source;
  return "offset" in source ? source.offset : (source[0] ?? 0);
}
