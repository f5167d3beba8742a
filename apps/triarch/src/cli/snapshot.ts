import { Option, type Command } from "commander";
import { lazy } from "./action.ts";
import { dataDir, json, keyFile, port, shape } from "./options.ts";

/** Registers `triarch snapshot`. */
export function registerSnapshotCommands(program: Command): void {
  const snapshot = program.command("snapshot").description("etcd-compatible snapshots");
  snapshot
    .command("save <file>")
    .description("save a snapshot of the running cluster and verify it")
    .addOption(dataDir())
    .action(lazy(async () => (await import("../commands/snapshot.ts")).snapshotSaveCommand));
  snapshot
    .command("status <file>")
    .description("verify a snapshot file and show what it holds")
    .addOption(keyFile())
    .addOption(json())
    .action(lazy(async () => (await import("../commands/snapshot.ts")).snapshotStatusCommand));
  snapshot
    .command("restore <file>")
    .description("make a new cluster out of a snapshot; `triarch up` then starts it")
    .addOption(dataDir())
    .addOption(keyFile())
    .option("--masters <n>", "masters: 1, 3, 5 or 7 (default 3)", shape("masters"))
    .option("--workers <n>", "workers (default 2)", shape("workers"))
    .addOption(new Option("--runtime <runtime>", "as for `up`").choices(["docker", "hollow"]))
    .option("--base-port <port>", "as for `up`", port)
    .action(lazy(async () => (await import("../commands/snapshot.ts")).snapshotRestoreCommand));
  snapshot
    .command("schedule")
    .description("show, set (--every) or stop (--stop) snapshots that the leader takes and verifies by itself")
    .addOption(dataDir())
    .option("--every <duration>", "time between two, such as 30m, 6h or 1d")
    .option(
      "--directory <dir>",
      "where they go, on the machine of each master (default: snapshots in the data directory)",
    )
    .option("--keep <n>", "newest ones that stay (default 24)")
    .option("--keep-age <duration>", "older ones go, but for the newest")
    .option("--key-file <file>", "encrypt them with the key in this file, there on each master (openssl rand -hex 32)")
    .option("--stop", "take none any more")
    .addOption(json())
    .action(lazy(async () => (await import("../commands/snapshot-schedule.ts")).snapshotScheduleCommand));
  snapshot
    .command("list")
    .description("the scheduled snapshots there are, newest first")
    .addOption(dataDir())
    .option("--directory <dir>", "where to look (default: where the schedule puts them)")
    .addOption(json())
    .action(lazy(async () => (await import("../commands/snapshot-schedule.ts")).snapshotListCommand));
}
