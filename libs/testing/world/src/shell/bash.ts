// Runs a script. The stages of a pipeline run one after the other, and a tool runs in the shell's own process.
import { assertNever } from "@triarch/base";
import { builtins, holds, Jump, type ShellState } from "./builtins.ts";
import { fieldsOf, matches, textOf } from "./expansion.ts";
import { parseScript } from "./parser.ts";
import { Input, type Output } from "./streams.ts";
import { unmodelled, type Command, type Redirection, type Word } from "./syntax.ts";
import { reportingErrors, type Surroundings, type Tool } from "./tool.ts";

interface Frame {
  readonly state: ShellState;
  readonly around: Surroundings;
  /** `set -e`, which does not apply within a condition. */
  readonly exitsOnError: boolean;
}

/** `bash --norc [-euo pipefail] -c SCRIPT NAME ARGUMENT…` */
export const bash: Tool = (args, around) => {
  const start = args.indexOf("-c");
  const flags = args.slice(0, start).join(" ");
  if (flags !== "--norc" && flags !== "--norc -euo pipefail") unmodelled(`bash ${flags}`);
  const [text = "", , ...positional] = args.slice(start + 1);
  const named = new Map(Object.entries({ $: String(around.process.pid), "?": "0" }));
  const state = {
    named,
    positional,
    functions: new Map<string, Command>(),
    descriptors: new Map<number, Output>(),
    view: around.view,
  };
  return runSubshell(parseScript(text), { state, around, exitsOnError: flags !== "--norc" });
};

async function runSubshell(command: Command, frame: Frame): Promise<number> {
  try {
    return await run(command, { ...frame, state: { ...frame.state, named: new Map(frame.state.named) } });
  } catch (error) {
    if (error instanceof Jump) return error.exitCode;
    throw error;
  }
}

async function run(command: Command, frame: Frame): Promise<number> {
  const exitCode = await dispatch(command, frame);
  frame.state.named.set("?", String(exitCode));
  const isChecked = ["simple", "test", "subshell", "pipeline", "redirected"].includes(command.kind);
  if (exitCode !== 0 && isChecked && frame.exitsOnError) throw new Jump("exit", exitCode);
  return exitCode;
}

async function dispatch(command: Command, frame: Frame): Promise<number> {
  const { state } = frame;
  const test = (condition: Command): Promise<number> => run(condition, { ...frame, exitsOnError: false });
  switch (command.kind) {
    case "simple":
      return runSimple(command.words, frame);
    case "test":
      for (const words of command.conditions) if (await conditionHolds(words, state)) return 0;
      return 1;
    case "list": {
      let exitCode = 0;
      for (const member of command.commands) exitCode = await run(member, frame);
      return exitCode;
    }
    case "pipeline":
      return runPipeline(command.commands, frame);
    case "and":
    case "or": {
      const exitCode = await test(command.left);
      return (exitCode === 0) === (command.kind === "and") ? run(command.right, frame) : exitCode;
    }
    case "not":
      return Number((await test(command.body)) === 0);
    case "subshell":
      return runSubshell(command.body, frame);
    case "redirected":
      return reportingErrors("bash", frame.around, async () => {
        let { around } = frame;
        for (const redirection of command.redirections) around = await redirected(around, redirection, state);
        return run(command.body, { ...frame, around });
      });
    case "if":
      return run((await test(command.condition)) === 0 ? command.body : command.otherwise, frame);
    case "while":
      while ((await test(command.condition)) === 0) if (!(await iterate(command.body, frame))) break;
      return 0;
    case "for":
      for (const field of await fieldsOf(command.words, state, state.view)) {
        state.named.set(command.name, field);
        if (!(await iterate(command.body, frame))) break;
      }
      return 0;
    case "case": {
      const text = textOf(command.word, state);
      const branch = command.branches.find(({ patterns }) => patterns.some((word) => matches(text, word, state)));
      return branch === undefined ? 0 : run(branch.body, frame);
    }
    case "function":
      state.functions.set(command.name, command.body);
      return 0;
    default:
      return assertNever(command);
  }
}

/** @returns whether the loop goes on */
async function iterate(body: Command, frame: Frame): Promise<boolean> {
  try {
    await run(body, frame);
    return true;
  } catch (error) {
    if (error instanceof Jump && error.kind !== "exit") return error.kind === "continue";
    throw error;
  }
}

async function runPipeline(commands: readonly Command[], frame: Frame): Promise<number> {
  let [stdin, exitCode] = [frame.around.stdin, 0];
  for (const command of commands) {
    let piped = "";
    const stdout: Output = command === commands.at(-1) ? frame.around.stdout : (data) => void (piped += data);
    exitCode = (await runSubshell(command, { ...frame, around: { ...frame.around, stdin, stdout } })) || exitCode;
    stdin = new Input(piped);
  }
  return exitCode;
}

/** Every variable is global, also one that is `local` or is set for one command. */
async function runSimple(words: readonly Word[], frame: Frame): Promise<number> {
  const { state } = frame;
  const rest = words.slice(literalOf(words[0]) === "local" ? 1 : 0);
  const [, substitution] = rest[0] ?? [];
  if (substitution?.kind === "substitution" && /^\w+=$/.test(literalOf(rest[0])) && words.flat().length === 2) {
    let output = "";
    const around = { ...frame.around, stdout: (data: string) => void (output += data) };
    const exitCode = await runSubshell(substitution.body, { ...frame, around });
    state.named.set(literalOf(rest[0]).slice(0, -1), output.replace(/\n+$/, ""));
    return exitCode;
  }
  while (/^\w+\+?=/.test(literalOf(rest[0]))) {
    const [, name = "", plus, value = ""] = /^(\w+)(\+)?=(.*)$/s.exec(textOf(rest.shift() ?? [], state)) ?? [];
    state.named.set(name, (plus === undefined ? "" : (state.named.get(name) ?? "")) + value);
  }
  const [name, ...args] = await fieldsOf(rest, state, state.view);
  if (name === undefined) return 0;
  const [body, builtin, around] = [
    state.functions.get(name),
    builtins.get(name),
    { ...frame.around, view: state.view },
  ];
  if (builtin !== undefined) return (await builtin(args, state, around)) ?? 0;
  if (body === undefined) return around.launch([name, ...args], around);
  const { positional } = state;
  state.positional = args;
  return run(body, frame).finally(() => (state.positional = positional));
}

async function conditionHolds(words: readonly Word[], state: ShellState): Promise<boolean> {
  const texts = words.map((word) => textOf(word, state));
  const [left = "", operator] = texts;
  if (operator !== "==" && operator !== "!=") return holds(texts, state.view);
  return matches(left, words[2] ?? [], state) === (operator === "==");
}

async function redirected(
  around: Surroundings,
  { fd, operator, target }: Redirection,
  state: ShellState,
): Promise<Surroundings> {
  const [path, { view }] = [textOf(target, state), state];
  if (operator === "<") return { ...around, stdin: new Input(await view.read(path)) };
  const outputs = new Map([[1, around.stdout], [2, around.stderr], ...state.descriptors]);
  const isFile = operator === ">" && path !== "/dev/null";
  if (isFile) await view.write(path, "");
  const toPath: Output = (data) => (isFile ? view.write(path, data, "a") : undefined);
  const output = operator === ">" ? toPath : (outputs.get(Number(path)) ?? unmodelled(`the descriptor ${path}`));
  if (fd <= 2) return { ...around, [fd === 1 ? "stdout" : "stderr"]: output };
  state.descriptors.set(fd, output);
  return around;
}

/** What a word begins with, unless that is quoted or expanded. */
function literalOf([first]: Word = []): string {
  return first?.kind === "text" && !first.isQuoted ? first.text : "";
}
