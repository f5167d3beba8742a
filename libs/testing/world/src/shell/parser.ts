// A recursive descent parser for syntax.ts.
import { BoundedMap } from "@triarch/base";
import { unmodelled, type Branch, type Command, type Part, type Redirection, type Word } from "./syntax.ts";

const blanks = /(?:[ \t]|\\\n|#[^\n]*)*/y;
const separators = /(?:\s|#[^\n]*|;(?!;))*/y;
const listEnd = /$|\)|;;|(?:then|else|elif|fi|do|done|esac|\})(?![^\s;|&)])/y;
const redirection = /(\d?)(>&|>|<)/y;
const scriptsMax = 256;
const parsed = new BoundedMap<string, Command>(scriptsMax);

export function parseScript(text: string): Command {
  const command = parsed.get(text) ?? new Parser(text).script();
  parsed.set(text, command);
  return command;
}

class Parser {
  readonly #text: string;
  #offset = 0;

  constructor(text: string) {
    this.#text = text;
  }

  script(): Command {
    const command = this.#list();
    this.#expect(/$/y);
    return command;
  }

  #list(): Command {
    const commands: Command[] = [];
    for (this.#take(separators); !this.#sees(listEnd); this.#take(separators)) commands.push(this.#andOr());
    return { kind: "list", commands };
  }

  #listUntil(keyword: string): Command {
    const command = this.#list();
    this.#expect(new RegExp(RegExp.escape(keyword), "y"));
    return command;
  }

  #andOr(): Command {
    let left = this.#pipeline();
    for (let found = this.#token(/(&&|\|\|)\s*/y); found !== null; found = this.#token(/(&&|\|\|)\s*/y))
      left = { kind: found[1] === "&&" ? "and" : "or", left, right: this.#pipeline() };
    return left;
  }

  #pipeline(): Command {
    if (this.#token(/! /y)) return { kind: "not", body: this.#pipeline() };
    const first = this.#command();
    const commands = [first];
    while (this.#token(/\|(?!\|)\s*/y)) commands.push(this.#command());
    return commands.length === 1 ? first : { kind: "pipeline", commands };
  }

  #command(): Command {
    const compound = this.#compound();
    const [words, redirections]: [Word[], Redirection[]] = [[], []];
    for (;;) {
      const [, fd, operator] = this.#token(redirection) ?? [];
      const word = operator === undefined && compound !== undefined ? [] : this.#word();
      if (word.length === 0) break;
      if (operator !== "<" && operator !== ">" && operator !== ">&") words.push(word);
      else redirections.push({ fd: Number(fd || (operator === "<" ? 0 : 1)), operator, target: word });
    }
    if (compound === undefined && words.length === 0) this.#fail();
    const body = compound ?? { kind: "simple", words };
    return redirections.length === 0 ? body : { kind: "redirected", body, redirections };
  }

  #compound(): Command | undefined {
    if (this.#token(/\(/y)) return { kind: "subshell", body: this.#listUntil(")") };
    if (this.#token(/\{\s/y)) return this.#listUntil("}");
    if (this.#token(/if /y)) return this.#conditional();
    if (this.#token(/while /y))
      return { kind: "while", condition: this.#listUntil("do"), body: this.#listUntil("done") };
    if (this.#token(/case /y)) return this.#case();
    if (this.#token(/\[\[ /y)) return this.#test();
    const [, variable] = this.#token(/for (\w+) in /y) ?? [];
    if (variable !== undefined) {
      const words = this.#words();
      this.#listUntil("do");
      return { kind: "for", name: variable, words, body: this.#listUntil("done") };
    }
    const [, name] = this.#token(/(\w+)\(\) /y) ?? [];
    return name === undefined ? undefined : { kind: "function", name, body: this.#command() };
  }

  #conditional(): Command {
    const [condition, body] = [this.#listUntil("then"), this.#list()];
    if (this.#token(/elif /y)) return { kind: "if", condition, body, otherwise: this.#conditional() };
    this.#token(/else\s/y);
    return { kind: "if", condition, body, otherwise: this.#listUntil("fi") };
  }

  #case(): Command {
    const word = this.#word();
    this.#expect(/in\s+/y);
    const branches: Branch[] = [];
    while (!this.#token(/\s*esac/y)) {
      const patterns = [this.#word()];
      while (this.#token(/\|/y)) patterns.push(this.#word());
      this.#expect(/\)/y);
      branches.push({ patterns, body: this.#listUntil(";;") });
    }
    return { kind: "case", word, branches };
  }

  #test(): Command {
    const conditions = [this.#words()];
    while (this.#token(/\|\|/y)) conditions.push(this.#words());
    this.#expect(/\]\]/y);
    return { kind: "test", conditions };
  }

  #words(): Word[] {
    const words: Word[] = [];
    for (let word = this.#word(); word.length > 0; word = this.#word()) words.push(word);
    return words;
  }

  /** Empty if none begins here. */
  #word(): Word {
    this.#take(blanks);
    const parts: Part[] = [];
    while (!this.#sees(/$|[\s;&|()<>]|\]\]/y)) parts.push(...this.#unquoted());
    return parts;
  }

  #unquoted(): readonly Part[] {
    if (this.#take(/"/y)) return this.#quoted();
    const literal = this.#take(/'([^']*)'/y) ?? this.#take(/\\(.)/y);
    if (literal !== null) return [{ kind: "text", text: literal[1] ?? "", isQuoted: true }];
    const [, choices] = this.#take(/\{([\w.]*(?:,[\w.]*)+)\}/y) ?? [];
    if (choices !== undefined) return [{ kind: "braces", choices: choices.split(",") }];
    return [this.#expansion() ?? { kind: "text", text: this.#expect(/[^\s;&|()<>"'$\\{]+/y)[0], isQuoted: false }];
  }

  #quoted(): readonly Part[] {
    const parts: Part[] = [];
    while (!this.#take(/"/y)) {
      const part = this.#expansion();
      const [all = "", escaped] = part === undefined ? this.#expect(/\\([$"\\])|\\|[^"$\\]+/y) : [];
      parts.push(part ?? { kind: "text", text: escaped ?? all, isQuoted: true });
    }
    return parts.length === 0 ? [{ kind: "text", text: "", isQuoted: true }] : parts;
  }

  #expansion(): Part | undefined {
    const [, expression] = this.#take(/\$\(\(([^()]*)\)\)/y) ?? [];
    if (expression !== undefined) return { kind: "arithmetic", expression };
    if (this.#take(/\$\(/y)) return { kind: "substitution", body: this.#listUntil(")") };
    const found = this.#take(/\$([\d@?$]|\w+)/y) ?? this.#take(/\$\{(@|\w+)(?:(%%?|##?|:)([^}$]*))?\}/y);
    if (found === null) return undefined;
    const [, name = "", operator = "", operand = ""] = found;
    return { kind: "parameter", name, operator, operand };
  }

  #sees(pattern: RegExp): boolean {
    pattern.lastIndex = this.#offset;
    return pattern.test(this.#text);
  }

  #take(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#offset;
    const found = pattern.exec(this.#text);
    this.#offset += found?.[0].length ?? 0;
    return found;
  }

  #token(pattern: RegExp): RegExpExecArray | null {
    this.#take(blanks);
    return this.#take(pattern);
  }

  #expect(pattern: RegExp): RegExpExecArray {
    return this.#take(pattern) ?? this.#token(pattern) ?? this.#fail();
  }

  #fail(): never {
    return unmodelled(`the syntax ${JSON.stringify(this.#text.slice(this.#offset, this.#offset + 60))}`);
  }
}
