// Go's YAML scanner ignores indentation inside flow collections and quoted scalars; the `yaml` package enforces it and
// has no option to turn that off. This file is the only one that touches the package's private members, and
// test/yaml.test.ts fails if an upgrade changes them.
import { Lexer } from "yaml";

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
