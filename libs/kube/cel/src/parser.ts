// A recursive descent parser. For an expression with one syntax error, it reports the same messages as cel-go's ANTLR
// parser. Messages for later errors may differ.
// Source: cel-spec, langdef.md, plus the optional syntax `.?` and `[?`.
import { literalOf } from "./literals.ts";
import { expandMacro } from "./macros.ts";
import { literalWords, reservedWords } from "./names.ts";
import type { CelProblem } from "./problems.ts";
import type { Expression, FieldEntry, MapEntry } from "./syntax.ts";
import { type Token, tokensOf } from "./tokens.ts";

/** The parser is recursive, so deeper nesting is rejected. */
const nestingMax = 250;
const lengthMax = 100_000;

/** Binary operators, from the lowest precedence to the highest. */
const levels: readonly ReadonlySet<string>[] = [
  new Set(["||"]),
  new Set(["&&"]),
  new Set(["<", "<=", ">=", ">", "==", "!=", "in"]),
  new Set(["+", "-"]),
  new Set(["*", "/", "%"]),
];
/** From this precedence level on, each additional operand counts as one level of nesting. */
const firstNestedLevel = 2;
const expressionStarts =
  "{'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, NUM_UINT, STRING, BYTES, IDENTIFIER}";
const startingSigns: ReadonlySet<string> = new Set(["[", "{", "(", ".", "-", "!"]);

export interface Parsed {
  /** Absent if there are errors. */
  readonly expression?: Expression;
  readonly problems: readonly CelProblem[];
}

/** Parses an expression. `withBind` enables the macro `cel.bind`. Cost: O(length) */
export function parseCel(text: string, withBind = false): Parsed {
  if (text.length > lengthMax) {
    const size = `size: ${text.length}, limit ${lengthMax}`;
    return { problems: [{ at: -1, text: `expression code point size exceeds limit: ${size}` }] };
  }
  return new Parser(text, withBind).parse();
}

/** Aborts parsing after an unrecoverable error. */
class Stop extends Error {
  override readonly name = "Stop";
}

class Parser {
  readonly #problems: CelProblem[] = [];
  readonly #tokens: readonly Token[];
  readonly #withBind: boolean;
  #position = 0;
  #depth = 0;

  constructor(text: string, withBind: boolean) {
    this.#tokens = tokensOf(text, this.#problems);
    this.#withBind = withBind;
  }

  parse(): Parsed {
    const problems = this.#problems;
    try {
      const expression = this.#expression();
      const next = this.#token;
      if (next.kind !== "end") {
        const isLast = this.#tokens[this.#position + 1]?.kind === "end";
        this.#wrong(next, `Syntax error: ${isLast ? "extraneous" : "mismatched"} input '${next.text}' expecting <EOF>`);
      }
      return problems.length === 0 ? { expression, problems } : { problems };
    } catch (error) {
      if (!(error instanceof Stop)) throw error;
      return { problems };
    }
  }

  get #token(): Token {
    return this.#tokens[this.#position] as Token;
  }

  #expression(): Expression {
    this.#checkDepth(++this.#depth);
    const condition = this.#operation(0);
    const question = this.#token;
    let whole = condition;
    if (this.#take("?")) {
      const then = this.#operation(0);
      this.#expect(":");
      whole = { kind: "call", at: question.at, name: "_?_:_", args: [condition, then, this.#expression()] };
    }
    this.#depth--;
    return whole;
  }

  #operation(level: number): Expression {
    const operators = levels[level];
    if (operators === undefined) return this.#unary();
    const operands = [this.#operation(level + 1)];
    const signs: Token[] = [];
    for (;;) {
      const sign = this.#token;
      if ((sign.kind !== "sign" && sign.text !== "in") || !operators.has(sign.text)) break;
      this.#position++;
      signs.push(sign);
      operands.push(this.#operation(level + 1));
      if (level >= firstNestedLevel) this.#checkDepth(signs.length);
    }
    if (level < firstNestedLevel) return balanced(operands, signs);
    return signs.reduce(
      (left, sign, i) => operation(sign, left, operands[i + 1] as Expression),
      operands[0] as Expression,
    );
  }

  #checkDepth(depth: number): void {
    if (depth <= nestingMax) return;
    this.#wrong(this.#token, `expression recursion limit exceeded: ${nestingMax}`);
    throw new Stop();
  }

  #unary(): Expression {
    const { text, at, kind } = this.#token;
    if (kind !== "sign" || (text !== "!" && text !== "-")) return this.#member();
    const next = this.#tokens[this.#position + 1]?.kind;
    if (text === "-" && (next === "int" || next === "double")) return this.#member();
    let count = 0;
    while (this.#take(text)) count++;
    const operand = this.#member();
    return count % 2 === 0 ? operand : { kind: "call", at, name: `${text}_`, args: [operand] };
  }

  #member(): Expression {
    let whole = this.#primary();
    for (let depth = 0; ; depth++) {
      this.#checkDepth(depth);
      const { at } = this.#token;
      if (this.#take(".")) {
        const optional = this.#take("?");
        const field = this.#fieldName();
        const open = this.#token;
        if (!optional && this.#take("(")) whole = this.#call(field, open.at, whole);
        else if (optional)
          whole = optionalCall("_?._", at, whole, { kind: "literal", at, literal: { type: "string", value: field } });
        else whole = { kind: "select", at, operand: whole, field, isTest: false };
      } else if (this.#take("[")) {
        const optional = this.#take("?");
        const index = this.#expression();
        this.#expect("]");
        whole = optionalCall(optional ? "_[?_]" : "_[_]", at, whole, index);
      } else if (this.#token.text === "{" && qualifiedName(whole) !== undefined) {
        this.#position++;
        whole = { kind: "message", at, type: qualifiedName(whole) ?? "", fields: this.#fields() };
      } else return whole;
    }
  }

  #primary(): Expression {
    const { kind, text, at } = this.#token;
    if (kind === "end" || !canStart(this.#token)) return this.#missing();
    if (kind !== "sign" && (kind !== "word" || literalWords.has(text))) return this.#literal(false);
    if (this.#take("-")) return this.#literal(true);
    if (this.#take("(")) {
      const inner = this.#expression();
      this.#expect(")");
      return inner;
    }
    if (this.#take("[")) return this.#list(at);
    if (this.#take("{")) return { kind: "map", at, entries: this.#entries() };
    const fromRoot = this.#take(".") ? "." : "";
    const word = this.#token;
    if (word.kind !== "word" || literalWords.has(word.text)) return this.#missing();
    this.#position++;
    if (reservedWords.has(word.text)) this.#wrong(word, `reserved identifier: ${word.text}`);
    const name = fromRoot + word.text;
    const open = this.#token;
    return this.#take("(") ? this.#call(name, open.at) : { kind: "name", at: word.at, name };
  }

  #literal(negative: boolean): Expression {
    const token = this.#token;
    this.#position++;
    const literal = literalOf(token, negative);
    if (typeof literal !== "string") return { kind: "literal", at: token.at, literal };
    this.#wrong(token, literal);
    return { kind: "literal", at: token.at, literal: { type: "null" } };
  }

  /** Parses the arguments of a call. The opening parenthesis has been consumed. */
  #call(name: string, at: number, target?: Expression): Expression {
    const args: Expression[] = [];
    if (!this.#take(")")) {
      do args.push(this.#expression());
      while (this.#take(","));
      this.#expect(")");
    }
    const call = { name, args, at, ...(target === undefined ? {} : { target }) };
    const expanded = expandMacro(call, this.#withBind);
    if (expanded === undefined) return { kind: "call", ...call };
    if (!("problem" in expanded)) return expanded;
    this.#problems.push({ at: expanded.at, text: expanded.problem });
    return { kind: "call", ...call };
  }

  #list(at: number): Expression {
    const items: Expression[] = [];
    const optional = new Set<number>();
    while (!this.#take("]")) {
      if (this.#take("?")) optional.add(items.length);
      items.push(this.#expression());
      if (!this.#take(",") && this.#token.text !== "]") this.#expect("]");
    }
    return { kind: "list", at, items, optional };
  }

  #entries(): readonly MapEntry[] {
    const entries: MapEntry[] = [];
    while (!this.#take("}")) {
      const optional = this.#take("?");
      const key = this.#expression();
      this.#expect(":");
      entries.push({ key, value: this.#expression(), optional });
      if (!this.#take(",") && this.#token.text !== "}") this.#expect("}");
    }
    return entries;
  }

  #fields(): readonly FieldEntry[] {
    const fields: FieldEntry[] = [];
    while (!this.#take("}")) {
      const optional = this.#take("?");
      const name = this.#fieldName();
      const { at } = this.#token;
      this.#expect(":");
      fields.push({ name, value: this.#expression(), optional, at });
      if (!this.#take(",") && this.#token.text !== "}") this.#expect("}");
    }
    return fields;
  }

  #fieldName(): string {
    const token = this.#token;
    if (token.kind === "quoted" || (token.kind === "word" && !literalWords.has(token.text))) {
      this.#position++;
      return token.kind === "quoted" ? token.text.slice(1, -1) : token.text;
    }
    const shown = token.kind === "end" ? "." : `.${token.text}`;
    this.#wrong(token, `Syntax error: no viable alternative at input '${shown}'`);
    throw new Stop();
  }

  /**
   * Recovers from a missing expression. It skips one extraneous token, or substitutes a placeholder before an operator.
   */
  #missing(): Expression {
    const token = this.#token;
    const next = this.#tokens[this.#position + 1];
    const isExtra = token.kind !== "end" && next !== undefined && next.kind !== "end" && canStart(next);
    const what = isExtra ? "extraneous" : "mismatched";
    this.#wrong(token, `Syntax error: ${what} input '${token.text}' expecting ${expressionStarts}`);
    if (isExtra) {
      this.#position++;
      return this.#member();
    }
    if (!levels.some((operators) => operators.has(token.text))) throw new Stop();
    return { kind: "literal", at: token.at, literal: { type: "null" } };
  }

  #take(text: string): boolean {
    const token = this.#token;
    if (token.kind !== "sign" || token.text !== text) return false;
    this.#position++;
    return true;
  }

  #expect(text: string): void {
    if (this.#take(text)) return;
    const token = this.#token;
    const why =
      token.kind === "end" ? `missing '${text}' at '<EOF>'` : `mismatched input '${token.text}' expecting '${text}'`;
    this.#wrong(token, `Syntax error: ${why}`);
    throw new Stop();
  }

  #wrong({ at }: Token, text: string): void {
    this.#problems.push({ at, text });
  }
}

function canStart({ kind, text }: Token): boolean {
  if (kind === "end" || kind === "quoted") return false;
  return kind === "sign" ? startingSigns.has(text) : text !== "in";
}

function operation({ text, at }: Token, left: Expression, right: Expression): Expression {
  return { kind: "call", at, name: text === "in" ? "@in" : `_${text}_`, args: [left, right] };
}

/** Builds a balanced tree for `a && b && c …`, which may have thousands of operands. */
function balanced(operands: readonly Expression[], signs: readonly Token[]): Expression {
  if (signs.length === 0) return operands[0] as Expression;
  const middle = Math.ceil(signs.length / 2);
  const left = balanced(operands.slice(0, middle), signs.slice(0, middle - 1));
  return operation(signs[middle - 1] as Token, left, balanced(operands.slice(middle), signs.slice(middle)));
}

function optionalCall(name: string, at: number, left: Expression, right: Expression): Expression {
  return { kind: "call", at, name, args: [left, right] };
}

/** Returns `a.b.c` if the expression consists only of a name and field selections. */
export function qualifiedName(expression: Expression): string | undefined {
  let [first, fields] = [expression, ""];
  for (; first.kind === "select" && !first.isTest; first = first.operand) fields = `.${first.field}${fields}`;
  return first.kind === "name" ? first.name + fields : undefined;
}
