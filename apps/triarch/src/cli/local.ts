import { Option, type Command } from "commander";
import { localDataDir } from "@triarch/host-files";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { json, port, shape } from "./options.ts";
import { addSettingFlags } from "./setting-flags.ts";
import { targeting } from "./target.ts";

/** Registers `up`, `down`, `status` and `forecast`. */
export function registerLocalCommands(platform: Platform, program: Command): void {
  const up = program
    .command("up")
    .description("start a local cluster, or restart the one in the data directory")
    .addOption(new Option("--data-dir <dir>", "data directory of the cluster").default(localDataDir))
    .option("--masters <n>", "number of servers: 1, 3, 5 or 7 (default: 3)", shape("masters"))
    .option("--workers <n>", "number of agents (default: 2)", shape("workers"))
    .addOption(
      new Option("--runtime <runtime>", "container runtime, where cri is containerd and hollow simulates containers")
        .choices(["docker", "cri", "hollow"])
        .env("TRIARCH_RUNTIME"),
    )
    .addOption(
      new Option("--base-port <port>", "first of the local ports (default: 6443)")
        .argParser(port)
        .env("TRIARCH_BASE_PORT"),
    )
    .option("--detach", "return when the cluster is up")
    .option("--no-system-packages", "do not install system packages")
    .option("--no-example", "do not apply the example")
    .option("--log-level <levels>", "log level, optionally per component: info,raft=debug (default: info)")
    .action(lazy(platform, async () => (await import("../commands/up.ts")).upCommand));
  addSettingFlags(up, "up");
  up.addOption(new Option("--virtual-ip <ip>").hideHelp());

  program
    .command("down")
    .description("stop the local cluster, or the server or agent in --data-dir, and remove its containers")
    .addOption(new Option("--data-dir <dir>", "data directory of the cluster or host").default(localDataDir))
    .option("--delete-data", "also delete its data directory; fails and deletes nothing if that holds volumes")
    .option("--delete-volumes", "with --delete-data: also delete the volumes in it, which may be the only copies")
    .option("-y, --yes", "do not prompt before deleting a server that the quorum needs")
    .action(lazy(platform, async () => (await import("../commands/down.ts")).downCommand));

  targeting(platform, program.command("status"), { kubeconfig: "a kubeconfig" })
    .description("show members, nodes, how many failures are tolerated, and problems with their remedies")
    .addOption(json())
    .option("--watch", "refresh every second")
    .addOption(
      new Option(
        "--check",
        "exit with 1 if the cluster does not serve, 3 if it has problems, and 4 if a part is unknown",
      ).conflicts("watch"),
    )
    .action(lazy(platform, async () => (await import("../commands/status.ts")).statusCommand));

  targeting(platform, program.command("forecast"), { kubeconfig: "a kubeconfig" })
    .description(
      "show what the loss of each machine, each zone and all servers would do to your workloads; exit code 1 if one machine can keep one down",
    )
    .addOption(json())
    .option("-n, --namespace <name>", "report only this namespace")
    .action(lazy(platform, async () => (await import("../commands/forecast.ts")).forecastCommand));
}
