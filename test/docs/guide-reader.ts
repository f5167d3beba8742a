// Follows a guide on machines of the lab as its reader would. A test can supply only what the reader supplies: own values
// for the variables that a block assigns, and answers to prompts. Each block must print what the page shows.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { quoted, type LabHost } from "../lab/lab-host.ts";
import { top } from "../support/cluster.ts";
import { assignedVariables, linesNotPrinted, shellBlocks, type ShellBlock } from "./shell-blocks.ts";

export interface Step {
  /** The heading above the block, if several blocks contain the same text. */
  readonly section?: string;
  /** The reader's values, in place of the examples that the block assigns. */
  readonly values?: Readonly<Record<string, string>>;
  /** What the reader types at a prompt. */
  readonly input?: string;
  /** For a command that prompts only on a terminal. The machine needs `script`, of the package bsdutils. */
  readonly hasTerminal?: boolean;
  /** False where the page's sample is of another situation than the test's. */
  readonly checksSample?: boolean;
}

const blockTimeoutMs = 900_000;

export class GuideReader {
  readonly #blocks: readonly ShellBlock[];
  readonly #followed = new Set<ShellBlock>();
  /** On each machine: the variables and the directory of the reader's shell there. */
  readonly #shellFile = `/var/tmp/reader-${randomUUID()}`;

  /** @param guides files in docs/guides */
  constructor(...guides: readonly string[]) {
    this.#blocks = guides.flatMap((name) => shellBlocks(readFileSync(join(top, "docs/guides", name), "utf8")));
  }

  get unfollowed(): readonly ShellBlock[] {
    return this.#blocks.filter((block) => !this.#followed.has(block));
  }

  /** The one block that contains `part`. It counts as followed, so use this for a block that runs outside the lab. */
  take(part: string, section?: string): ShellBlock {
    const [block, ...others] = this.#blocks.filter(
      (candidate) => candidate.commands.includes(part) && candidate.section === (section ?? candidate.section),
    );
    assert.ok(
      block !== undefined && others.length === 0,
      `exactly one block of ${section ?? "the guide"} has: ${part}`,
    );
    this.#followed.add(block);
    return block;
  }

  /** @returns both output streams. @throws Error if a command fails, or a line of the page's sample is not printed */
  async follow(host: LabHost, part: string, step: Step = {}): Promise<string> {
    const { commands, sample = "" } = this.take(part, step.section);
    const variables = assignedVariables(commands);
    const script = [
      "exec 2>&1",
      `[ ! -f ${this.#shellFile} ] || . ${this.#shellFile}`,
      withValues(commands, step.values ?? {}),
      // `set -e` ignores a failure within a chain of `&&`.
      "[ $? = 0 ]",
      `{ declare -p ${[...variables, "PWD"].join(" ")}; echo 'cd "$PWD"'; } >>${this.#shellFile}`,
    ].join("\n");
    const onTerminal = `script --quiet --return --command ${quoted([`bash -euo pipefail -c ${quoted([script])}`])} /dev/null`;
    const output = await host.machine.run(step.hasTerminal === true ? onTerminal : script, {
      input: step.input ?? "",
      timeoutMs: blockTimeoutMs,
    });
    const missing = step.checksSample === false ? [] : linesNotPrinted(sample, output);
    assert.deepEqual(missing, [], `${host.name}: ${commands}should print:\n${sample}but printed:\n${output}`);
    return output;
  }
}

function withValues(commands: string, values: Readonly<Record<string, string>>): string {
  let script = commands;
  for (const [name, value] of Object.entries(values)) {
    assert.ok(assignedVariables(commands).includes(name), `the reader can set ${name} in:\n${commands}`);
    const assignment = new RegExp(`^((?:export )?${name}=).*$`, "m");
    script = script.replace(assignment, (_, start: string) => start + quoted([value]));
  }
  return script;
}
