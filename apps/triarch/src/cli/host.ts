import { Option, type Command } from "commander";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { dataDir, duration, json, port } from "./options.ts";
import { addSettingFlags } from "./setting-flags.ts";

const roles = {
  server: "run a server: API server, member of the store, scheduler and controller manager",
  agent: "run an agent: kubelet and kube-proxy, without the control plane",
} as const;

/** Registers the commands that set up and run hosts. */
export function registerHostCommands(platform: Platform, program: Command): void {
  hostCommand(program, "server").action(
    lazy(platform, async () => (await import("../commands/server.ts")).serverCommand),
  );
  hostCommand(program, "agent").action(
    lazy(platform, async () => (await import("../commands/server.ts")).agentCommand),
  );
  registerTokenCommands(platform, program.command("token").description("manage join tokens"));
  registerApiCommand(platform, program);
}

function hostCommand(parent: Command, role: keyof typeof roles): Command {
  return addHostFlags(parent.command(role).description(roles[role]), role);
}

/** Adds every flag of `server` or `agent`. */
export function addHostFlags(command: Command, role: keyof typeof roles): Command {
  if (role === "server") {
    command
      .option("--cluster-init", "create a cluster, unless the data directory already has one")
      .option("--rejoin", "set the store aside and join as a new member, after a restore, recovery or removal");
  }
  command
    .option("--join <url>", "API address of any server, such as https://192.0.2.10:6443")
    .option("--token <token>", "join token, needed only for the first start (default: $TRIARCH_TOKEN)")
    .option("--token-file <file>", "read the join token from a file")
    .option("--config <file>", "YAML file whose keys are these flags' names")
    .option(
      "--data-dir <dir>",
      "data directory (default: $TRIARCH_DATA_DIR, /var/lib/triarch for root, else .triarch)",
    );
  return addSettingFlags(command, role);
}

function registerTokenCommands(platform: Platform, token: Command): void {
  token
    .command("create")
    .description("print a join token on stdout and the join command on stderr")
    .addOption(dataDir(platform))
    .addOption(
      new Option("--role <role>", "what the token may join; a server token grants full control")
        .choices(Object.keys(roles))
        .default("agent"),
    )
    .addOption(
      new Option("--ttl <duration>", "lifetime; 0 never expires").argParser(duration).default(duration("1h"), "1h"),
    )
    .option("--description <text>", "note shown by `token list`")
    .action(lazy(platform, async () => (await import("../commands/token.ts")).tokenCreateCommand));
  token
    .command("list")
    .description("list join tokens")
    .addOption(dataDir(platform))
    .addOption(json())
    .action(lazy(platform, async () => (await import("../commands/token.ts")).tokenListCommand));
  token
    .command("delete <id>")
    .description("revoke a join token")
    .addOption(dataDir(platform))
    .action(lazy(platform, async () => (await import("../commands/token.ts")).tokenDeleteCommand));
}

function registerApiCommand(platform: Platform, program: Command): void {
  program
    .command("api")
    .description("run a standalone API server, for testing operators and clients")
    .option("--port <port>", "port on 127.0.0.1", port, 6443)
    .requiredOption("--token <token>", "bearer token of the administrator")
    .option("--data-dir <dir>", "data directory, which gets the administrator's kubeconfig", ".triarch-api")
    .option("--plain-http", "HTTP without TLS")
    .option("--history <duration>", "how long revisions are kept for watches and paginated lists (default: 5m)")
    .action(lazy(platform, async () => (await import("../commands/api.ts")).apiCommand));
}
