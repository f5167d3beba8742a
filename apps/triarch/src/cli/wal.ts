import type { Command } from "commander";
import { lazy } from "./action.ts";
import { count, json } from "./options.ts";

/** Registers `triarch wal`. */
export function registerWalCommands(program: Command): void {
  const wal = program.command("wal").description("a master's write-ahead log; only read, also while the master runs");
  wal
    .command("inspect <dir>")
    .description("print the records of the log in a master's data directory")
    .option("--from <index>", "start at this entry", count)
    .option("--limit <n>", "most records printed", count)
    .addOption(json())
    .action(lazy(async () => (await import("../commands/wal.ts")).walInspectCommand));
  wal
    .command("verify <dir>")
    .description("check every byte, as the master would when it starts; exit code 1 and the reason if it would refuse")
    .addOption(json())
    .action(lazy(async () => (await import("../commands/wal.ts")).walVerifyCommand));
}
