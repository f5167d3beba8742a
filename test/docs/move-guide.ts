// The blocks of docs/guides/moving-a-cluster.md.
import { readFileSync } from "node:fs";
import { quoted, type LabHost } from "../lab/lab-host.ts";
import { shellBlocks } from "./shell-blocks.ts";

const guide = readFileSync(new URL("../../docs/guides/moving-a-cluster.md", import.meta.url), "utf8");
const [check = "", configure = "", ...later] = shellBlocks(guide).map(({ commands }) => commands);
export const [stop = "", copy = "", restore = "", token = "", join = "", prove = "", leave = "", release = ""] = later;

/** Runs blocks as the reader does: with own values in place of the examples, in the folder that the first one has entered. */
export function follow(
  host: LabHost,
  commands: string,
  variables: Readonly<Record<string, string>> = {},
): Promise<string> {
  const values: Readonly<Record<string, string>> = { ADDRESS: host.address, ...variables };
  const script = commands.replace(/^(\w+)=.*$/gm, (example, name: string) => {
    const value = values[name];
    return value === undefined ? example : `${name}=${quoted([value])}`;
  });
  return host.run(`exec 2>&1; [ ! -d /root/old ] || cd /root/old\n${script}`);
}

/** The planted incompatibilities make the check exit with 1. */
export const orFindings = (commands: string): string => `${commands.trimEnd()} || [ $? = 1 ]\n`;
export const prepare = orFindings(check) + orFindings(configure);
