import type { Command } from "commander";
import { lazy } from "./action.ts";
import { dataDir, json } from "./options.ts";

/** Registers `triarch drill`. */
export function registerDrillCommands(program: Command): void {
  const drill = program.command("drill").description("failover drills with measured results");
  drill
    .command("list")
    .description("the drills there are")
    .action(lazy(async () => (await import("../commands/drill.ts")).drillListCommand));
  drill
    .command("run <name>")
    .description("run a drill on the running cluster; exit code 1 when a check fails")
    .addOption(dataDir())
    .addOption(json())
    .option("--report <file>", "write an HTML report")
    .action(lazy(async () => (await import("../commands/drill.ts")).drillRunCommand));
}
