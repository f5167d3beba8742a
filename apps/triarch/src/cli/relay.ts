import type { Command } from "commander";
import { lazy } from "./action.ts";

/** Registers the hidden `relay` command. */
export function registerRelayCommands(program: Command): void {
  program
    .command("relay", { hidden: true })
    .requiredOption("--listen <host:port>")
    .requiredOption("--kubeconfig <file>")
    .option("--health-port <port>", "", "0")
    .action(lazy(async () => (await import("../commands/relay.ts")).relayCommand));
}
