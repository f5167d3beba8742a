// Expressions as trees. Macros (`all`, `map`, `has`, …) are loops and tests here, so that what follows knows no macros.

export type Literal =
  | { readonly type: "int" | "uint"; readonly value: bigint }
  | { readonly type: "double"; readonly value: number }
  | { readonly type: "bool"; readonly value: boolean }
  | { readonly type: "string"; readonly value: string }
  | { readonly type: "bytes"; readonly value: Uint8Array }
  | { readonly type: "null" };

export interface MapEntry {
  readonly key: Expression;
  readonly value: Expression;
  readonly optional: boolean;
}

export interface FieldEntry {
  readonly name: string;
  readonly value: Expression;
  readonly optional: boolean;
  /** Of the colon. */
  readonly at: number;
}

/** `at` is where errors point to: an operator, a dot, a bracket, or the first character. */
export type Expression = { readonly at: number } & (
  | { readonly kind: "literal"; readonly literal: Literal }
  | { readonly kind: "name"; readonly name: string }
  | { readonly kind: "select"; readonly operand: Expression; readonly field: string; readonly isTest: boolean }
  | {
      readonly kind: "call";
      readonly name: string;
      readonly target?: Expression;
      readonly args: readonly Expression[];
    }
  | { readonly kind: "list"; readonly items: readonly Expression[]; readonly optional: ReadonlySet<number> }
  | { readonly kind: "map"; readonly entries: readonly MapEntry[] }
  | { readonly kind: "message"; readonly type: string; readonly fields: readonly FieldEntry[] }
  | Loop
);

/**
 * `state` starts as `initial`. As long as `condition` holds, it becomes `step` for each item of `range`, which `item` names,
 * for lists `index` too, for maps `index` names the key and `item` the value if there are both. The whole is `result`.
 */
export interface Loop {
  readonly at: number;
  readonly kind: "loop";
  readonly range: Expression;
  readonly item: string;
  readonly index?: string;
  readonly state: string;
  readonly initial: Expression;
  readonly condition: Expression;
  readonly step: Expression;
  readonly result: Expression;
}

/** What macros call their state: no name of an expression. */
export const hiddenState = "@result";
