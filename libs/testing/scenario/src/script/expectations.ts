// Compares what a command has done with what its script expects. Pure.
import type { Process } from "../world.ts";
import type { Expectation } from "./script.ts";

export type Variables = ReadonlyMap<string, string>;

/** Replaces `$name` and `${name}`. @throws Error if one is not set */
export function expand(text: string, variables: Variables, quote = (value: string): string => value): string {
  return text.replaceAll(/\$(?:([a-z]\w*)|\{(\w+)\})/gi, (reference, bare?: string, braced?: string) => {
    const value = variables.get(bare ?? braced ?? "");
    if (value === undefined) throw new Error(`${reference} is not set; save a command's output with \`-> NAME\``);
    return quote(value);
  });
}

/** `^` and `$` match at each line. */
export function patternOf(text: string): RegExp {
  return new RegExp(text, "m");
}

/** @returns the first expectation that is not met. Without `exit`, the command must succeed. */
export function mismatchOf(
  { exitCode, stdout, output }: Pick<Process, "exitCode" | "stdout" | "output">,
  expectations: readonly Expectation[],
  variables: Variables,
): string | undefined {
  const code = expectations.find((expectation) => expectation.kind === "exit")?.code ?? 0;
  if (code !== "any" && exitCode !== code) return `it exited with ${exitCode}, not ${code}`;
  for (const expectation of expectations) {
    if (expectation.kind === "equals") {
      const wanted = onOneLine(expand(expectation.text, variables));
      if (onOneLine(stdout) !== wanted) return `its output is not "${wanted}"`;
    } else if (expectation.kind === "matches" || expectation.kind === "lacks") {
      const pattern = patternOf(expand(expectation.text, variables, literally));
      const isFound = pattern.test(output);
      if (isFound !== (expectation.kind === "matches")) return `its output ${isFound ? "has" : "lacks"} ${pattern}`;
    }
  }
  return undefined;
}

function literally(value: string): string {
  return value.replaceAll(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}

function onOneLine(text: string): string {
  return text.trim().replaceAll(/\s+/g, " ");
}
