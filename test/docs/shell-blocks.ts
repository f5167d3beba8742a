// Extracts the shell blocks of a Markdown page, and runs them as a reader would: in order, in one shell.
import type { CommandOptions } from "@triarch/machine";
import { runProgram } from "../support/command.ts";

export interface ShellBlock {
  readonly commands: string;
  /** The `text` block that follows before the next heading or shell block: the output that the page shows. */
  readonly sample: string | undefined;
  /** The last heading before it. */
  readonly section: string;
}

const separator = "--- end of block ---";
/** A block in a numbered step is indented. */
const headingOrBlock = /^#+ (?<heading>[^\n]+)$|^(?<indent> *)```(?<language>\w*)\n(?<body>.*?)^ *```$/gms;

export function shellBlocks(page: string): readonly ShellBlock[] {
  const blocks: ShellBlock[] = [];
  let section = "";
  let awaitsSample: ShellBlock | undefined;
  for (const { groups = {} } of page.matchAll(headingOrBlock)) {
    const { heading, indent = "", language, body = "" } = groups;
    const content = body.replace(new RegExp(`^${indent}`, "gm"), "");
    section = heading ?? section;
    if (language === "sh") blocks.push({ commands: content, sample: undefined, section });
    if (language === "text" && awaitsSample !== undefined) blocks.splice(-1, 1, { ...awaitsSample, sample: content });
    awaitsSample = language === "sh" ? blocks.at(-1) : undefined;
  }
  return blocks;
}

/** The variables that a script assigns at the start of a line. */
export function assignedVariables(script: string): readonly string[] {
  return [...script.matchAll(/^(?:export )?([A-Za-z_]\w*)=/gm)].map(([, name = ""]) => name);
}

/** The lines of a sample that the output lacks. `…` stands for any text, and the width of a gap does not matter. */
export function linesNotPrinted(sample: string, output: string): readonly string[] {
  const normalized = (text: string): string[] => text.split("\n").map((line) => line.trim().replace(/\s+/g, " "));
  const printed = normalized(output);
  return normalized(sample).filter((line) => {
    const escaped = line.replace(/[.*+?^${}()|[\]\\]/g, "\\$&");
    const pattern = new RegExp(`^${escaped.replaceAll("…", ".*")}$`);
    return line !== "" && !printed.some((candidate) => pattern.test(candidate));
  });
}

/** Stops at the first command that fails. @returns both output streams of each block that started */
export async function runBlocks(
  blocks: readonly ShellBlock[],
  options: CommandOptions,
): Promise<{ readonly exitCode: number; readonly outputs: readonly string[] }> {
  const script = blocks.map(({ commands }) => commands).join(`echo '${separator}'\n`);
  const { exitCode, stdout } = await runProgram("bash", ["-euo", "pipefail", "-c", `exec 2>&1\n${script}`], options);
  return { exitCode, outputs: stdout.split(`${separator}\n`) };
}
