import type { Command } from "commander";
import type { Platform } from "@triarch/platform";
import { faultKinds } from "../testing/features.ts";
import { lazy } from "./action.ts";
import { count } from "./options.ts";

export function registerEnvtestCommand(platform: Platform, program: Command): void {
  program
    .command("envtest")
    .description("print a folder for KUBEBUILDER_ASSETS, with which Go's envtest starts triarch")
    .option("--controllers", "also run the controller manager, the scheduler and hollow nodes")
    .option("--nodes <n>", "number of hollow nodes (default: 1)", count)
    .option("--faults [kinds]", `run three servers and inject faults: ${faultKinds.join(",")} (default: all)`)
    .option("--seed <n>", "selects the schedule of faults (default: 1)", count)
    .action(lazy(platform, async () => (await import("../commands/envtest.ts")).envtestCommand));
}
