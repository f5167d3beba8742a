import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { systemClock } from "@triarch/base";
import { formatScenario, parseScenarioFile, partsNeedingLab, runScenario, type World } from "../src/index.ts";

const parse = (script: string) => parseScenarioFile(`cluster\nscript\n${script}`);

/** Its shell knows `say WORDS`, `warn WORDS`, `exit CODE` and `count`. Sleeping takes no time. @returns the commands */
async function run(script: string): Promise<string[]> {
  const commands: string[] = [];
  let nowMs = 0;
  const after = (delayMs: number, callback: () => void) => {
    const immediate = setImmediate(() => {
      nowMs += delayMs;
      callback();
    });
    return { cancel: () => clearImmediate(immediate) };
  };
  const shellOf = (name: string) => (text: string) => {
    commands.push(`${name}: ${text}`);
    const [verb, ...words] = text.split(" ");
    const output = verb === "count" ? String(commands.length) : `${words.join("\n")}\n`;
    const exitCode = verb === "exit" ? Number(words[0]) : 0;
    return { exitCode, output, stdout: verb === "warn" ? "" : output, exited: Promise.resolve() };
  };
  const world = {
    clock: { ...systemClock, monotonicMs: () => nowMs },
    timers: { after },
    bucket: { flags: [] },
    serveProvider: () => undefined,
    addMachine: async (name: string) => ({ name, address: "192.0.2.11", system: { shell: shellOf(name) } }),
  };
  await runScenario(world as unknown as World, parse(`boot s1,s2\n${script}`), () => undefined);
  return commands;
}

t.test("each kind of expectation can hold, and can fail", async (t) => {
  for (const [command, holds, fails, message] of [
    ["exit 1", "exit 1", "~ 1", "exited with 1, not 0"],
    ["exit 1", "exit any", "exit 1 absent", "lacks /absent/"],
    ["say a b", "= a b", "= a", 'is not "a"'],
    ["warn a", "=", "= a", 'is not "a"'],
    ["warn a b", "~ ^b$", "!~ ^b$", "has /^b$/"],
    ["say 192x0.2.11", "!~ $s1", "~ ${s1}", "lacks"],
    ["say a", "!~ b", "!~ $unset", "$unset is not set"],
  ] as const) {
    await t.resolves(run(`s1$ ${command}\n  ${holds}`), holds);
    await t.rejects(run(`s1$ ${command}\n  ${fails}`), { message }, fails);
  }
});

t.test("a variable may name hosts, and a command may have several lines", async (t) => {
  const commands = await run("s1$ say s2 s1\n  -> both\nboth$ say\n  >   more");
  t.same(commands.slice(1), ["s2: say\n  more", "s1: say\n  more"]);
  await t.rejects(run("s1$ say\n  -> none\nnone$ say"), /line 6: there is no machine ""/);
});

t.test("a command is repeated for a limited time, and one in the background counts", async (t) => {
  t.equal((await run("s1? count\n  = 9")).length, 9);
  await t.rejects(run("s1? count\n  = 9\n  within 5"), /line 4: on s1, its output is not "9"/);
  await t.rejects(run("s1& exit 3\ns2$ say"), /line 4: on s1, it exited with 3/);
});

t.test("an error names the line and the remedy", async (t) => {
  t.throws(() => parse("explode"), /line 3: "explode" is no action; use `HOST\$ COMMAND` or boot/);
  t.throws(() => parse("boot s1\n  = a"), /line 4: an indented line must follow a command/);
  t.throws(() => parse("s1$ true\n  == a"), /line 4: use `= TEXT`/);
  t.throws(() => parse("s1$ true\n  ~ ("), /line 4: Invalid regular expression/);
  t.throws(() => parse("s1$ true\n  within 5"), /line 4: `within` .* repeated/);
  t.throws(() => parseScenarioFile("cluster\nkill\nscript"), /line 3: a script forms its own cluster/);
});

t.test("every case can be read, also with CRLF and trailing spaces", async (t) => {
  const files = globSync(join(import.meta.dirname, "../../../../test/scenario/cases/*.scenario"));
  t.not(files.length, 0);
  for (const file of files) {
    const text = readFileSync(file, "utf8");
    const scenario = parseScenarioFile(text);
    t.strictSame(parseScenarioFile(formatScenario(scenario)), scenario, file);
    t.strictSame(parseScenarioFile(text.replaceAll("\n", " \r\n")).script?.statements, scenario.script?.statements);
    t.not(partsNeedingLab(scenario).length, 0);
  }
});
