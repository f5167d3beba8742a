// The part of bash's grammar that the product's scripts use.

export type Part =
  | { readonly kind: "text"; readonly text: string; readonly isQuoted: boolean }
  /** `operator` is one of `%`, `%%`, `#`, `##` and `:`, and `operand` its pattern or offset. */
  | { readonly kind: "parameter"; readonly name: string; readonly operator: string; readonly operand: string }
  | { readonly kind: "braces"; readonly choices: readonly string[] }
  | { readonly kind: "arithmetic"; readonly expression: string }
  | { readonly kind: "substitution"; readonly body: Command };

export type Word = readonly Part[];

export interface Redirection {
  readonly fd: number;
  readonly operator: "<" | ">" | ">&";
  readonly target: Word;
}

export interface Branch {
  readonly patterns: readonly Word[];
  readonly body: Command;
}

export type Command =
  | { readonly kind: "simple"; readonly words: readonly Word[] }
  /** `[[ … ]]`: one of the conditions must hold. */
  | { readonly kind: "test"; readonly conditions: readonly (readonly Word[])[] }
  | { readonly kind: "list" | "pipeline"; readonly commands: readonly Command[] }
  | { readonly kind: "and" | "or"; readonly left: Command; readonly right: Command }
  | { readonly kind: "not" | "subshell"; readonly body: Command }
  | { readonly kind: "redirected"; readonly body: Command; readonly redirections: readonly Redirection[] }
  | { readonly kind: "if"; readonly condition: Command; readonly body: Command; readonly otherwise: Command }
  | { readonly kind: "while"; readonly condition: Command; readonly body: Command }
  | { readonly kind: "for"; readonly name: string; readonly words: readonly Word[]; readonly body: Command }
  | { readonly kind: "case"; readonly word: Word; readonly branches: readonly Branch[] }
  | { readonly kind: "function"; readonly name: string; readonly body: Command };

/** It crashes the program, so a script that has outgrown the model fails its test and is never skipped. */
export function unmodelled(what: string): never {
  throw new Error(`the simulated shell has no model of ${what}`);
}
