import { messageOf } from "@triarch/base";
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { together } from "../together.ts";
import { expect } from "../violation.ts";
import { actionOf } from "./actions.ts";
import { expand, mismatchOf } from "./expectations.ts";
import type { Command, Script, Statement } from "./script.ts";
import { Stage } from "./stage.ts";

const charactersShown = 2_000;

/** @throws Error with the number of the first line that fails */
export async function runScript(site: Site, { statements }: Script): Promise<void> {
  const stage = new Stage(site);
  try {
    for (const statement of statements) {
      const performed = perform(stage, statement);
      if (statement.kind === "command" && statement.mode === "background") stage.inBackground(performed);
      else await performed;
    }
    await stage.wait();
    expect(!stage.writer.isRunning, "the writes are unchecked; end them with `writes check`");
  } finally {
    await stage.writer.stop();
  }
}

async function perform(stage: Stage, statement: Statement): Promise<void> {
  const { site, variables } = stage;
  try {
    if (statement.kind === "command") {
      site.say(`${statement.line}: ${statement.hosts.join()}$ ${statement.text}`);
      await together(stage.hosts(statement.hosts).map((host) => runCommand(stage, host, statement)));
    } else {
      site.say(`${statement.line}: ${statement.name} ${statement.words.join(" ")}`);
      const words = statement.words.flatMap((word) => expand(word, variables).split(/\s+/));
      await actionOf(statement.name)(stage, words);
    }
  } catch (error) {
    throw new Error(`line ${statement.line}: ${messageOf(error)}`, { cause: error });
  }
}

function runCommand({ site, variables }: Stage, host: Host, command: Command): Promise<void> {
  const { mode, text, seconds, expectations } = command;
  return site.time.until(mode === "until" ? seconds : 0, async () => {
    const ended = await host.shell(text, Object.fromEntries(variables));
    const mismatch = mismatchOf(ended, expectations, variables);
    expect(mismatch === undefined, `on ${host.name}, ${mismatch}:\n${ended.output.slice(-charactersShown)}`);
    for (const expectation of expectations) {
      if (expectation.kind === "save") variables.set(expectation.name, ended.stdout.trim());
    }
  });
}
