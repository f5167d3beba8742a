import type { Command } from "commander";
import { lazy } from "./action.ts";
import { json } from "./options.ts";
import { targeting } from "./target.ts";

/** Registers `triarch drill`. */
export function registerDrillCommands(program: Command): void {
  const drill = program.command("drill").description("failover drills with measured results");
  drill
    .command("list")
    .description("list the drills and what they need")
    .action(lazy(async () => (await import("../commands/drill.ts")).drillListCommand));
  targeting(drill.command("run <name>"))
    .description("run a drill, or `all`, on the running cluster; exit code 1 when a check fails")
    .addOption(json())
    .option("--report <file>", "write an HTML report")
    .option("--junit <file>", "write a JUnit report")
    .option("--thresholds <file>", "fail when a measurement exceeds its limit in this YAML file")
    .option("--yes", "confirm a drill on an installed cluster")
    .option("--key-file <file>", "the private key of the backups, for point-in-time-restore")
    .option("--hold <duration>", "minimum duration of the fault", "3s")
    .action(lazy(async () => (await import("../commands/drill.ts")).drillRunCommand));
  program
    .command("hold-fault <data-dir> <request>", { hidden: true })
    .action(lazy(async () => (await import("../commands/hold-fault.ts")).holdFault));
}
