import type { Command } from "commander";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { count, json } from "./options.ts";

/** Registers `triarch wal`. */
export function registerWalCommands(platform: Platform, program: Command): void {
  const wal = program
    .command("wal")
    .description("inspect a member's write-ahead log; read-only, and safe while it runs");
  wal
    .command("inspect <dir>")
    .description("print the records of the log in a member's data directory")
    .option("--from <index>", "start at this entry", count)
    .option("--limit <n>", "maximum number of records", count)
    .addOption(json())
    .action(lazy(platform, async () => (await import("../commands/wal.ts")).walInspectCommand));
  wal
    .command("verify <dir>")
    .description("verify the log as the member does at start-up; exits with 1 if it is corrupt")
    .addOption(json())
    .action(lazy(platform, async () => (await import("../commands/wal.ts")).walVerifyCommand));
}
