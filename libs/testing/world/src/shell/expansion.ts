// Turns words into arguments. No value is split at its blanks or taken for a pattern, as if each parameter were quoted.
import { unmodelled, type Part, type Word } from "./syntax.ts";
import type { View } from "./view.ts";

export interface Variables {
  readonly named: Map<string, string>;
  /** From `$1` on. */
  positional: readonly string[];
}

/** Stands for a `*` that is not quoted. No argument can contain it. */
const wildcard = "\0";

/** With braces, `"$@"` and the names of files. */
export async function fieldsOf(words: readonly Word[], variables: Variables, view: View): Promise<string[]> {
  const fields: string[] = [];
  for (const word of words) {
    const [first] = word;
    if (word.length === 1 && first?.kind === "parameter" && first.name === "@") {
      fields.push(...variables.positional.slice(Number(first.operand || 1) - 1));
      continue;
    }
    for (const pattern of alternativesOf(word, variables)) {
      const paths = pattern.includes(wildcard) ? await pathsMatching(pattern, view) : [];
      fields.push(...(paths.length > 0 ? paths : [pattern.replaceAll(wildcard, "*")]));
    }
  }
  return fields;
}

export function textOf(word: Word, variables: Variables): string {
  return patternOf(word, variables).replaceAll(wildcard, "*");
}

export function matches(text: string, pattern: Word, variables: Variables): boolean {
  return regExpOf(patternOf(pattern, variables)).test(text);
}

function patternOf(word: Word, variables: Variables): string {
  return alternativesOf(word, variables).join(" ");
}

function alternativesOf(word: Word, variables: Variables): readonly string[] {
  return word.reduce<readonly string[]>(
    (starts, part) => starts.flatMap((start) => valuesOf(part, variables).map((value) => start + value)),
    [""],
  );
}

function valuesOf(part: Part, variables: Variables): readonly string[] {
  switch (part.kind) {
    case "text":
      return [part.isQuoted ? part.text : part.text.replaceAll("*", wildcard)];
    case "braces":
      return part.choices;
    case "parameter":
      return [trimmed(valueOf(part.name, variables), part)];
    case "arithmetic": {
      const [, name = "", number] = /^ (\w+) != (\d+) $/.exec(part.expression) ?? unmodelled(part.expression);
      return [valueOf(name, variables) === number ? "0" : "1"];
    }
    case "substitution":
      return unmodelled("a command substitution outside an assignment");
  }
}

function valueOf(name: string, { named, positional }: Variables): string {
  const value = /^\d/.test(name) ? positional[Number(name) - 1] : named.get(name);
  return value ?? unmodelled(`the unset variable ${name}`);
}

function trimmed(value: string, { operator, operand }: Part & { readonly kind: "parameter" }): string {
  if (operator === "") return value;
  if (operator === ":") return unmodelled("a substring");
  const [pattern, isPrefix] = [regExpOf(operand.replaceAll("*", wildcard)), operator.startsWith("#")];
  const lengths = Array.from({ length: value.length + 1 }, (_, length) => length);
  const fits = (length: number): boolean =>
    pattern.test(isPrefix ? value.slice(0, length) : value.slice(value.length - length));
  const length = (operator.length === 1 ? lengths.find(fits) : lengths.findLast(fits)) ?? 0;
  return isPrefix ? value.slice(length) : value.slice(0, value.length - length);
}

async function pathsMatching(pattern: string, view: View): Promise<readonly string[]> {
  const start = pattern.lastIndexOf("/", pattern.indexOf(wildcard)) + 1;
  const [folder, [component = "", ...rest]] = [pattern.slice(0, start), pattern.slice(start).split("/")];
  const isVisible = (name: string): boolean => !name.startsWith(".") || component.startsWith(".");
  const names = (await view.names(folder || ".")).filter((name) => isVisible(name) && regExpOf(component).test(name));
  const paths: string[] = [];
  for (const path of names.map((name) => [folder + name, ...rest].join("/"))) {
    if (path.includes(wildcard)) paths.push(...(await pathsMatching(path, view)));
    else if (rest.length === 0 || (await view.find(path)) !== undefined) paths.push(path);
  }
  return paths;
}

function regExpOf(pattern: string): RegExp {
  const literals = pattern.split(wildcard).map((literal) => RegExp.escape(literal));
  return new RegExp(`^${literals.join(".*")}$`, "s");
}
