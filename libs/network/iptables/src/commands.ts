// iptables-save and iptables-restore in the current network namespace. A restore is one transaction per table.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { CommandError, commandPath, tryCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";

export type TableName = "nat" | "filter";
export type IpFamily = "IPv4" | "IPv6";

export const tableNames = ["nat", "filter"] as const;

const programs = { IPv4: "iptables", IPv6: "ip6tables" } as const;
const lockWaitSeconds = 10;
const commandTimeoutMs = 300_000;
const savedBytesMax = 500 * 1024 * 1024;

/** iptables rejected a line, or is not installed. */
export class IptablesError extends Error {
  override readonly name = "IptablesError";
}

/** The lines of one table as iptables-save prints them. */
export async function saveTable(table: TableName, family: IpFamily = "IPv4"): Promise<readonly string[]> {
  const stdout = await save(family, ["-t", table]).catch((error: Error) => {
    throw new IptablesError(`cannot read table ${table}; install iptables and run as root: ${error.message}`);
  });
  // iptables-nft then prints only this comment and exits with 0. Taken for an empty table, it would get every jump again.
  if (/^# Table .* is incompatible/m.test(stdout)) {
    const name = `${family === "IPv4" ? "ip" : "ip6"} ${table}`;
    throw new IptablesError(
      `cannot read table ${table}: another program has added an nftables rule that iptables cannot express; ` +
        `find it with \`nft list table ${name}\` and move it to a table of its own`,
    );
  }
  const lines = stdout.split("\n");
  // It prints these also for a table that does not exist yet.
  if (!lines.includes(`*${table}`) || !lines.includes("COMMIT"))
    throw new IptablesError(
      `cannot read table ${table}: ${programs[family]}-save did not print it; look for a denial by AppArmor or SELinux in \`journalctl -k\``,
    );
  return lines;
}

/** Not `runCommand`, which would truncate the output of a large table. */
async function save(family: IpFamily, args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(`${programs[family]}-save`, args, {
    env: { ...process.env, PATH: commandPath({ platform: systemPlatform }) },
    timeout: commandTimeoutMs,
    maxBuffer: savedBytesMax,
  });
  return stdout;
}

/** The rules of every chain of a table. */
export async function readChains(table: TableName, family: IpFamily): Promise<Map<string, string[]>> {
  return chainsOf(await saveTable(table, family));
}

/** As `readChains` for both tables, usually with one process. Starting processes is most of an idle node's work. */
export async function readTables(family: IpFamily): Promise<Record<TableName, Map<string, string[]>>> {
  const lines = (await save(family, []).catch(() => "")).split("\n");
  const read = async (table: TableName): Promise<Map<string, string[]>> => {
    const start = lines.indexOf(`*${table}`);
    const end = start === -1 ? -1 : lines.indexOf("COMMIT", start);
    // Reading that table alone tells an empty one from one that cannot be read, and is not affected by a third table.
    return end === -1 ? readChains(table, family) : chainsOf(lines.slice(start, end));
  };
  return { nat: await read("nat"), filter: await read("filter") };
}

function chainsOf(lines: readonly string[]): Map<string, string[]> {
  return groupByChain({
    chains: lines.filter((line) => line.startsWith(":")).map((line) => line.slice(1, line.indexOf(" "))),
    rules: lines.filter((line) => line.startsWith("-A ")),
  });
}

/** Chains, and rules in the form `-A CHAIN ...`. */
export interface TableText {
  readonly chains: readonly string[];
  readonly rules: readonly string[];
}

/** The rules of each declared or used chain, in order. */
export function groupByChain({ chains, rules }: TableText): Map<string, string[]> {
  const grouped = new Map<string, string[]>(chains.map((chain) => [chain, []]));
  for (const rule of rules) {
    const chain = rule.split(" ", 2)[1] ?? "";
    if (grouped.get(chain)?.push(rule) === undefined) grouped.set(chain, [rule]);
  }
  return grouped;
}

export function restoreProgram(family: IpFamily): string {
  return `${programs[family]}-restore`;
}

/** Runs iptables-restore without flushing other chains. @throws IptablesError with the rejected line */
export async function restore(lines: readonly string[], family: IpFamily): Promise<void> {
  if (lines.length === 0) return;
  const program = restoreProgram(family);
  const result = await tryCommand(program, ["--noflush", "-w", String(lockWaitSeconds)], {
    input: `${lines.join("\n")}\n`,
    timeoutMs: commandTimeoutMs,
    platform: systemPlatform,
  });
  if (result.exitCode === 0) return;
  const cause = new CommandError(`${program} --noflush`, result);
  const line = lines[Number(/line:? (\d+)/.exec(result.stderr)?.[1] ?? 0) - 1];
  throw new IptablesError(line === undefined ? cause.message : `${cause.message}\nrejected line: ${line}`, { cause });
}
