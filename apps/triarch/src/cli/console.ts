import type { Command } from "commander";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { keyFile, port } from "./options.ts";
import { usingS3 } from "./snapshot-options.ts";
import { targeting } from "./target.ts";

/** Registers `triarch console`. */
export function registerConsoleCommand(platform: Platform, program: Command): void {
  usingS3(targeting(platform, program.command("console"), { kubeconfig: "any user's kubeconfig" }))
    .description("show the cluster's health, drills and backups in a browser")
    .option("--port <port>", "port on 127.0.0.1 (default: a free one)", port)
    .option("--no-open", "only print the link")
    .option("--backups <location>", "a directory or s3:// URL of backups (default: where the cluster writes them)")
    .addOption(keyFile())
    .action(lazy(platform, async () => (await import("../commands/console.ts")).consoleCommand));
}
