// `$(NAME)` in values, commands, arguments and subPathExpr stands for a variable, and `$$` for `$`. Pure.
import { ConfigError } from "./config-source.ts";

type Variables = Pick<ReadonlyMap<string, string>, "get">;

/**
 * Linux starts no process with more than 6 MiB of arguments and environment. Without a bound, 40 variables that each
 * name the previous one twice would need a terabyte.
 */
const expandedLengthMax = 6 * 1024 * 1024;

/** An unknown name stays as it is written. Cost: linear in the input and the result. @throws ConfigError */
export function expand(text: string, values: Variables): string {
  // Without this cut, the search would run to the end of the text once for each `$(` that is never closed.
  const end = text.lastIndexOf(")") + 1;
  let length = 0;
  const head = text.slice(0, end).replaceAll(/\$\$|\$\(([^)]*)\)/g, (whole, name: string | undefined) => {
    const value = name === undefined ? "$" : (values.get(name) ?? whole);
    length += value.length;
    requireStartable(length);
    return value;
  });
  return head + text.slice(end).replaceAll("$$", "$");
}

/** Expands a command line. @throws ConfigError */
export function expandAll(texts: readonly string[], values: Variables): string[] {
  let length = 0;
  return texts.map((text) => {
    const expanded = expand(text, values);
    length += expanded.length;
    requireStartable(length);
    return expanded;
  });
}

/** @throws ConfigError if no process could start with this many characters of arguments or environment */
export function requireStartable(length: number): void {
  if (length <= expandedLengthMax) return;
  throw new ConfigError("the environment or command line expands to more than 6 MiB; put large values in a volume");
}
