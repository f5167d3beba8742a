// The commands that change the shell's own state, and the conditions.
import { Directory, RegularFile, SymbolicLink, type Inode } from "../disk/inode.ts";
import type { Variables } from "./expansion.ts";
import type { Output } from "./streams.ts";
import { unmodelled, type Command } from "./syntax.ts";
import { parseArguments, sleep, type Surroundings } from "./tool.ts";
import type { View } from "./view.ts";

/** A subshell gets a copy. */
export interface ShellState extends Variables {
  readonly functions: Map<string, Command>;
  /** From 3 on, as `exec` has opened them. */
  readonly descriptors: Map<number, Output>;
  view: View;
}

/** Unwinds to the loop or the shell that it ends. */
export class Jump extends Error {
  override readonly name = "Jump";
  readonly kind: "exit" | "break" | "continue";
  readonly exitCode: number;

  constructor(kind: Jump["kind"], exitCode = 0) {
    super(kind);
    this.kind = kind;
    this.exitCode = exitCode;
  }
}

type Builtin = (args: readonly string[], state: ShellState, around: Surroundings) => Promise<number | void> | void;

const timedOutCode = 142;
const fileTests: Readonly<Record<string, (inode: Inode | undefined) => boolean>> = {
  "-e": (inode) => inode !== undefined,
  "-d": (inode) => inode instanceof Directory,
  "-f": (inode) => inode instanceof RegularFile,
  "-s": (inode) => (inode?.sizeBytes ?? 0) > 0,
  "-L": (inode) => inode instanceof SymbolicLink,
};

const succeed: Builtin = () => undefined;

export const builtins = new Map<string, Builtin>(
  Object.entries<Builtin>({
    ":": succeed,
    true: succeed,
    // Every process is root's, and nothing sends a script a signal that it could trap.
    umask: succeed,
    trap: ([action]) => void (action === "" || unmodelled("a trap with an action")),
    "[": async (args, { view }) => Number(!(await holds(args.slice(0, -1), view))),
    echo: (args, _state, { stdout }) => stdout(`${args.join(" ")}\n`),
    printf: ([format = "", ...values], _state, { stdout }) =>
      stdout((values.length === 0 ? [""] : values).map((value) => formatted(format, value)).join("")),
    shift: ([count = "1"], state) => void (state.positional = state.positional.slice(Number(count))),
    set: ([first, ...rest], state) => void (state.positional = first === "--" ? rest : unmodelled(`set ${first}`)),
    break: () => Promise.reject(new Jump("break")),
    continue: () => Promise.reject(new Jump("continue")),
    exit: ([code], { named }) => Promise.reject(new Jump("exit", Number(code ?? named.get("?")))),
    async exec(args, _state, around) {
      if (args.length === 0) return;
      throw new Jump("exit", await around.launch(args, around));
    },
    async cd(args, state, { stderr }) {
      const [folder = ""] = parseArguments(args, "").operands;
      if ((await state.view.find(folder, "stat")) instanceof Directory)
        return void (state.view = state.view.at(folder));
      await stderr(`cd: ${folder}: No such file or directory\n`);
      return 1;
    },
    async read(args, { named }, around) {
      const { options, operands } = parseArguments(args, "-r -d: -t:");
      const reading = around.stdin.record(options.has("-d") ? options.get("-d") || "\0" : "\n");
      const timeouts = options.has("-t") ? [sleep(around, 1_000 * Number(options.get("-t")))] : [];
      const record = await Promise.race([reading, ...timeouts]);
      named.set(operands[0] ?? "", record?.text ?? "");
      return record === undefined ? timedOutCode : Number(!record.isWhole);
    },
  }),
);

/** The words of `[`, or those of one condition in `[[`. */
export async function holds(words: readonly string[], view: View): Promise<boolean> {
  const [operator = "", operand = ""] = words;
  if (operator === "!") return !(await holds(words.slice(1), view));
  if (operator === "-z" || operator === "-n") return (operand === "") === (operator === "-z");
  const test = fileTests[operator] ?? unmodelled(`the condition ${words.join(" ")}`);
  return test(await view.find(operand, operator === "-L" ? "lstat" : "stat"));
}

function formatted(format: string, value: string): string {
  if (/%(?!s)|%s.*%s/.test(format)) unmodelled(`the format ${format}`);
  return format.replaceAll("\\0", "\0").replace("%s", () => value);
}
