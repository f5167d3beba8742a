import type { Command } from "commander";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { json } from "./options.ts";
import { targeting } from "./target.ts";

const commands = () => import("../commands/notify.ts");

/** Registers `triarch notify`. */
export function registerNotifyCommands(platform: Platform, program: Command): void {
  const notify = program.command("notify").description("test the addresses that are told of the cluster's problems");
  targeting(platform, notify.command("test"))
    .description("send a test from each server to each address of the settings notify and heartbeat-url")
    .addOption(json())
    .action(lazy(platform, async () => (await commands()).notifyTestCommand));
  notify
    .command("run", { hidden: true })
    .requiredOption("--data-dir <dir>")
    .option("--notify <file>")
    .option("--heartbeat-url <file>")
    .action(lazy(platform, async () => (await commands()).notifyRunCommand));
}
