import type { Command } from "commander";
import { lazy } from "./action.ts";
import { port } from "./options.ts";

/** Registers `server` and `api`. */
export function registerHostCommands(program: Command): void {
  program
    .command("server")
    .description("one master, from a configuration file: for real machines")
    .requiredOption("--config <file>", "the master's configuration (YAML), see docs/operating.md")
    .option("--log-level <levels>", "info, or info,raft=debug", "info")
    .action(lazy(async () => (await import("../commands/server.ts")).serverCommand));

  program
    .command("api")
    .description("an API server alone on a one-member store: for tests of operators and clients")
    .option("--port <port>", "port on 127.0.0.1", port, 6443)
    .requiredOption("--token <token>", "bearer token of the administrator")
    .option("--data-dir <dir>", "where it keeps its data", ".triarch-api")
    .option("--plain-http", "HTTP without TLS")
    .option("--history <duration>", "how long past states are kept for watches and pages (default: 5m)")
    .action(lazy(async () => (await import("../commands/api.ts")).apiCommand));
}
