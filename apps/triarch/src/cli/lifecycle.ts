import { Argument, Option, type Command } from "commander";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { duration, json } from "./options.ts";
import { targeting } from "./target.ts";

const commands = () => import("../commands/lifecycle.ts");

/** Registers `triarch upgrade` and `host`. */
export function registerLifecycleCommands(platform: Platform, program: Command): void {
  const timeout = (description: string, text: string): Option =>
    new Option("--timeout <duration>", description).argParser(duration).default(duration(text), text);
  targeting(platform, program.command("upgrade"))
    .description("restart the hosts on their newly installed version, one at a time")
    .option("--dry-run", "only check the hosts and show the order")
    .option("--snapshot <file>", "where to save the snapshot (default: this server's snapshots folder)")
    .option("--no-snapshot", "do not save a snapshot first")
    .option("--key-file <file>", "encrypt the snapshot with this key")
    .addOption(timeout("how long one host may take to return", "5m"))
    .option("--force", "continue past an agent that does not return within 30 s")
    .option("--no-wait", "do not wait for the hosts to restart")
    .addOption(new Option("--cancel", "restart no further host").conflicts("dryRun"))
    .addOption(
      new Option("--check-rollback", "only list the objects that the previous version cannot serve").conflicts([
        "dryRun",
        "cancel",
      ]),
    )
    .addOption(json())
    .action(lazy(platform, async () => (await commands()).upgradeCommand));

  const host = program.command("host").description("manage single hosts");
  targeting(platform, host.command("maintenance"))
    .description("drain a host and move leadership away so that it may be turned off, or end that")
    .argument("<name>", "a server or an agent")
    .addArgument(new Argument("<state>").choices(["on", "off"]))
    .addOption(timeout("how long to wait for its pods to leave", "10m"))
    .option("--accept-downtime", "also evict the pods whose volumes cannot follow them, and wait for no successor")
    .addOption(
      new Option(
        "--move-volumes",
        "before a removal: move every local-path volume away, also those that no pod uses",
      ).conflicts("acceptDowntime"),
    )
    .action(lazy(platform, async () => (await commands()).maintenanceCommand));
  targeting(platform, host.command("confirm-off"))
    .description(
      "state that a machine is off, so that its pods' successors may start; if it still runs, they may corrupt its volumes",
    )
    .argument("<name>", "as `triarch status` names it")
    .action(lazy(platform, async () => (await commands()).confirmOffCommand));
}
