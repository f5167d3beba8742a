// What a command runs with.
import { messageOf } from "@triarch/base";
import { codeOf } from "../disk/errors.ts";
import type { SimulatedProcess } from "../machine/process.ts";
import type { Input, Output } from "./streams.ts";
import { unmodelled } from "./syntax.ts";
import type { View } from "./view.ts";

export interface Surroundings {
  readonly process: SimulatedProcess;
  readonly view: View;
  readonly stdin: Input;
  readonly stdout: Output;
  readonly stderr: Output;
  /** Runs another tool, in the same process. @returns its exit code */
  readonly launch: (command: readonly string[], around: Surroundings) => Promise<number>;
}

/** @returns the exit code, or nothing for 0. The error of a system call is printed, and gives 1. */
export type Tool = (args: readonly string[], around: Surroundings) => Promise<number | void>;

export interface Arguments {
  /** Each as `-x` or `--name`, with its value or an empty one. */
  readonly options: ReadonlyMap<string, string>;
  readonly operands: readonly string[];
}

/** @param known separated by spaces. A short one that ends in a colon takes the next argument. */
export function parseArguments(args: readonly string[], known: string): Arguments {
  const [options, rest, names] = [new Map<string, string>(), [...args], known.split(" ")];
  while (/^-./.test(rest[0] ?? "")) {
    const word = rest.shift() ?? "";
    if (word === "--") break;
    const given = word.startsWith("--") ? [word] : Array.from(word.slice(1), (letter) => `-${letter}`);
    for (const [name = "", value = ""] of given.map((option) => option.split("="))) {
      if (names.includes(`${name}:`)) options.set(name, rest.shift() ?? "");
      else if (names.includes(name)) options.set(name, value);
      else unmodelled(`the option ${name} in ${args.join(" ")}`);
    }
  }
  return { options, operands: rest };
}

export function sleep({ process }: Surroundings, delayMs: number): Promise<void> {
  return new Promise((resolve) => process.mainTask.after(delayMs, resolve));
}

/** @returns the exit code of `run`, or 1 if a system call has failed in it */
export async function reportingErrors(
  name: string,
  { stderr }: Surroundings,
  run: () => Promise<number | void>,
): Promise<number> {
  try {
    return (await run()) ?? 0;
  } catch (error) {
    if (codeOf(error) === undefined) throw error;
    await stderr(`${name}: ${messageOf(error)}\n`);
    return 1;
  }
}
