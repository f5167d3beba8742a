import { Option, type Command } from "commander";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { duration } from "./options.ts";
import { targeting } from "./target.ts";

const commands = () => import("../commands/volume.ts");

/** Registers `triarch volume`. */
export function registerVolumeCommands(platform: Platform, program: Command): void {
  const volume = program.command("volume").description("manage the volumes of the default StorageClass");
  const timeout = new Option("--timeout <duration>", "how long to wait for the node");
  targeting(platform, volume.command("accept-empty"))
    .description("give a claim whose directory or node is missing an empty volume, so that its pods start")
    .argument("<claim>", "NAMESPACE/NAME")
    .option("--node <name>", "move the claim to this node, and delete its pods on any other")
    .addOption(timeout.argParser(duration).default(duration("1m"), "1m"))
    .action(lazy(platform, async () => (await commands()).acceptEmptyCommand));
}
