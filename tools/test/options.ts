// The runner's command line.
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { isCi } from "./requirements.ts";
import { tiers } from "./suites.ts";

const numberMax = 1_024;

export const usage =
  "usage: npm test -- [--only PART]... [--shard I/N] [--resume] [--cores N] [--list] [--no-cache] [--no-system-packages]";

export type Options = ReturnType<typeof readOptions>;

/** @throws Error for wrong usage */
export function readOptions(args: readonly string[]) {
  const { values } = parseArgs({
    args,
    allowNegative: true,
    options: {
      quick: { type: "boolean" },
      integration: { type: "boolean" },
      long: { type: "boolean" },
      only: { type: "string", multiple: true, default: [] },
      shard: { type: "string", default: "1/1" },
      resume: { type: "boolean", default: false },
      cores: { type: "string", default: String(availableParallelism()) },
      list: { type: "boolean", default: false },
      cache: { type: "boolean", default: !isCi },
      "system-packages": { type: "boolean", default: true },
    },
  });
  const { only, resume, list } = values;
  const [, index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(values.shard)?.map(Number) ?? [];
  if (index < 1 || index > count || count > numberMax)
    throw new Error("--shard takes a shard and a total, such as 2/4");
  const cores = Number(values.cores);
  if (!Number.isInteger(cores) || cores < 1 || cores > numberMax) throw new Error(`--cores takes 1 to ${numberMax}`);
  const named = tiers.filter((tier) => values[tier]);
  const implied = only.length > 0 ? (["quick", "integration"] as const) : (["quick"] as const);
  return {
    tiers: named.length > 0 ? named : [...implied],
    only,
    shard: { index, count },
    resume,
    cores,
    list,
    cached: values.cache && !values.long && only.length === 0 && count === 1 && !resume,
    systemPackages: values["system-packages"],
  };
}
