// A script is what an operator types on the lab's machines, with what they expect to see. docs/internals/scripts.md has the format.

export type Expectation =
  | { readonly kind: "exit"; readonly code: number | "any" }
  | { readonly kind: "equals" | "matches" | "lacks"; readonly text: string }
  | { readonly kind: "save"; readonly name: string };

export interface Command {
  readonly kind: "command";
  readonly line: number;
  /** Names of machines, or of variables that hold such names. */
  readonly hosts: readonly string[];
  readonly mode: "once" | "until" | "background";
  readonly text: string;
  /** How long it is repeated. */
  readonly seconds: number;
  readonly expectations: readonly Expectation[];
}

/** Something that no shell on the machine could do, or that the checks have to know of. */
export interface Action {
  readonly kind: "action";
  readonly line: number;
  readonly name: string;
  readonly words: readonly string[];
}

export type Statement = Command | Action;

export interface Script {
  /** The whole file, so that a saved copy has the same line numbers. */
  readonly source: string;
  readonly statements: readonly Statement[];
}
