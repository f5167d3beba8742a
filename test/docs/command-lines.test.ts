// Every `triarch` command line in a shell block of the manual names a command and flags that exist.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { buildProgram } from "../../apps/triarch/src/cli/program.ts";
import { shellBlocks } from "./shell-blocks.ts";

const top = join(import.meta.dirname, "..", "..");
const program = buildProgram({ platform });

/** The words after each `triarch` that starts a line or a command substitution, up to a comment or an operator. */
function commandLines(script: string): readonly (readonly string[])[] {
  const unquoted = script.replaceAll("\\\n", " ").replace(/'[^'\n]*'|"[^"$\n]*"/g, "VALUE");
  return [...unquoted.matchAll(/(?:^|\$\(|&& )triarch ([^\n#|&;>)]+)/gm)].map(([, line = ""]) =>
    line.trim().split(/ +/),
  );
}

function unknownWords(command: Command, words: readonly string[]): readonly string[] {
  const [first = "", ...rest] = words;
  const subcommand = command.commands.find((candidate) => candidate.name() === first);
  if (subcommand !== undefined) return unknownWords(subcommand, rest);
  if (command.commands.length > 0 && /^\w/.test(first)) return [first];
  const flags = ["--help", ...command.options.flatMap(({ short, long }) => [short, long])];
  return words.filter((word) => word.startsWith("-") && !flags.includes(word.split("=")[0]));
}

function mistakes(script: string): readonly string[] {
  return commandLines(script).flatMap((words) => unknownWords(program, words));
}

t.test("unknown commands and flags are found", async (t) => {
  t.same(mistakes("triarch snapshot store a.db\nx=$(triarch up \\\n --servers=3 --detach) # --no\n"), [
    "store",
    "--servers=3",
  ]);
});

t.test("the manual uses only commands and flags that exist", async (t) => {
  const found = globSync(["README.md", "docs/**/*.md"], { cwd: top }).flatMap((page) =>
    shellBlocks(readFileSync(join(top, page), "utf8"))
      .flatMap(({ commands }) => mistakes(commands))
      .map((word) => `${page}: ${word}`),
  );
  t.same(found, []);
});

t.test("the remedies of status use only commands and flags that exist", async (t) => {
  const commands = globSync("libs/ops/admin/src/{status,backup-state,cluster}/*.ts", { cwd: top }).flatMap((file) => {
    const source = readFileSync(join(top, file), "utf8").replace(/\$\{[^}]*\}/g, "<VALUE");
    return [...source.matchAll(/`(triarch (?!is not running)[^`\\\n]+)\\?`/g)].map(([, command = ""]) => command);
  });
  t.ok(commands.length > 50, `${commands.length} commands`);
  t.same(
    commands.filter((command) => mistakes(command).length > 0),
    [],
  );
});
