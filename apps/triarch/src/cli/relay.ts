import type { Command } from "commander";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { port } from "./options.ts";

/** Registers `proxy` and the hidden `relay` command. */
export function registerRelayCommands(platform: Platform, program: Command): void {
  program
    .command("proxy")
    .description("balance this machine's connections across the servers, on a loopback port")
    .option("--kubeconfig <file>", "any user's kubeconfig (default: $KUBECONFIG, or ~/.kube/config)")
    .option("--port <port>", "port on 127.0.0.1", port, 7443)
    .action(lazy(platform, async () => (await import("../commands/proxy.ts")).proxyCommand));

  program
    .command("relay", { hidden: true })
    .requiredOption("--listen <host:port>")
    .requiredOption("--kubeconfig <file>")
    .option("--health-port <port>", "", "0")
    .action(lazy(platform, async () => (await import("../commands/relay.ts")).relayCommand));
}
