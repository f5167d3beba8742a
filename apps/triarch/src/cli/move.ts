import { Option, type Command } from "commander";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { pointing, readingObjects } from "./snapshot-options.ts";

/** Registers `triarch move`. */
export function registerMoveCommands(platform: Platform, program: Command): void {
  const move = program.command("move").description("move a cluster of k3s or kubeadm to triarch");
  const check = move
    .command("check [snapshot]")
    .description("say what would run here, and translate the configuration; it changes nothing")
    .option("--kubeconfig <file>", "read this running cluster instead of a snapshot")
    .option("--k3s-config <file>", "k3s's config.yaml, if it has one, with the drop-ins and registries.yaml beside it")
    .option("--k3s-registries <file>", "k3s's registries.yaml")
    .addOption(new Option("--kubeadm-config <file>", "kubeadm's configuration").conflicts("k3sConfig"))
    .addOption(
      new Option("-o, --output <format>", "output format; config prints only the settings").choices(["json", "config"]),
    );
  pointing(readingObjects(check)).action(
    lazy(platform, async () => (await import("../commands/move.ts")).moveCheckCommand),
  );
}
