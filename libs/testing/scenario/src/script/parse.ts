// The lines after `script` in a scenario file. Pure.
import { messageOf } from "@triarch/base";
import { actionOf } from "./actions.ts";
import { patternOf } from "./expectations.ts";
import type { Command, Expectation, Statement } from "./script.ts";

const defaultSeconds = 120;
const modes = new Map<string, Command["mode"]>([
  ["$", "once"],
  ["?", "until"],
  ["&", "background"],
]);

/** @throws Error with the line and the remedy */
export function parseStatements(lines: readonly string[], firstLine: number): Statement[] {
  const statements: Statement[] = [];
  for (const [index, text] of lines.entries()) {
    if (/^\s*(#|$)/.test(text)) continue;
    const line = firstLine + index;
    try {
      const isIndented = /^\s/.test(text);
      statements.push(isIndented ? extend(statements.pop(), text.trim()) : parseStatement(text.trim(), line));
    } catch (error) {
      throw new Error(`line ${line}: ${messageOf(error)}`, { cause: error });
    }
  }
  return statements;
}

function parseStatement(statement: string, line: number): Statement {
  const [, hosts = "", prompt = "", text = ""] = /^([\w,]+)([$?&])\s+(.+)/.exec(statement) ?? [];
  const mode = modes.get(prompt);
  if (mode !== undefined)
    return { kind: "command", line, hosts: hosts.split(","), mode, text, seconds: defaultSeconds, expectations: [] };
  const [name = "", ...words] = statement.split(/\s+/);
  actionOf(name);
  return { kind: "action", line, name, words };
}

function extend(command: Statement | undefined, indented: string): Command {
  if (command?.kind !== "command") throw new Error("an indented line must follow a command, such as `s1$ true`");
  const [sign, rest] = splitWord(indented);
  if (sign === ">") return { ...command, text: `${command.text}\n${rest}` };
  if (sign !== "within") return { ...command, expectations: [...command.expectations, ...expectationsOf(sign, rest)] };
  if (command.mode !== "until" || !/^\d+$/.test(rest))
    throw new Error("`within` takes seconds, and follows a command that is repeated, such as `s1? true`");
  return { ...command, seconds: Number(rest) };
}

function expectationsOf(sign: string, text: string): Expectation[] {
  if (sign === "=") return [{ kind: "equals", text }];
  if (sign === "->" && /^[a-z]\w*$/i.test(text)) return [{ kind: "save", name: text }];
  if ((sign === "~" || sign === "!~") && text !== "") {
    // An invalid pattern fails here, and not minutes into the run.
    patternOf(text);
    return [{ kind: sign === "~" ? "matches" : "lacks", text }];
  }
  const [code, pattern] = splitWord(text);
  if (sign !== "exit" || !/^(\d+|any)$/.test(code))
    throw new Error("use `= TEXT`, `~ PATTERN`, `!~ PATTERN`, `exit CODE`, `-> NAME`, `within SECONDS` or `> MORE`");
  const exit: Expectation = { kind: "exit", code: code === "any" ? code : Number(code) };
  return pattern === "" ? [exit] : [exit, ...expectationsOf("~", pattern)];
}

function splitWord(text: string): [word: string, rest: string] {
  const [, word = "", rest = ""] = /^(\S*)\s?(.*)/.exec(text) ?? [];
  return [word, rest];
}
