import { Option, type Command } from "commander";
import { usageError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { count, dataDir, json, port, shape } from "./options.ts";
import { pointing, reading, readingObjects, recipients, usingS3 } from "./snapshot-options.ts";
import { registerSchedule } from "./snapshot-schedule.ts";
import { targeting } from "./target.ts";

const files = () => import("../commands/snapshot.ts");
const objects = () => import("../commands/snapshot-objects.ts");
const recovery = () => import("../commands/recover.ts");

/** Registers `triarch snapshot`, `triarch recover` and `triarch repair`. */
export function registerSnapshotCommands(platform: Platform, program: Command): void {
  const snapshot = program
    .command("snapshot")
    .description("save, inspect and restore backups; a source is a file, a directory or an s3:// URL");
  registerSave(platform, snapshot);
  registerRestore(platform, snapshot);
  registerInspection(platform, snapshot);
  registerSchedule(platform, snapshot);
  program
    .command("recover")
    .description("rebuild a cluster that has lost its quorum from the most recent survivor")
    .addOption(dataDir(platform))
    .option("-y, --yes", "do not prompt for confirmation")
    .action(lazy(platform, async () => (await recovery()).recoverCommand));
  program
    .command("repair")
    .description("rebuild the damaged store of a single-member cluster, keeping the original")
    .addOption(dataDir(platform))
    .option("-y, --yes", "do not prompt for confirmation")
    .action(lazy(platform, async () => (await recovery()).repairCommand));
}

function registerSave(platform: Platform, snapshot: Command): void {
  usingS3(targeting(platform, snapshot.command("save <file>")))
    .description("save and verify a snapshot of the running cluster")
    .option("--bundle", "include the CAs, keys and configuration; needs --key-file or --recipient")
    .option("--compress", "compress with gzip")
    .option("--key-file <file>", "encrypt for the key in this file")
    .addOption(recipients())
    .action(lazy(platform, async () => (await files()).snapshotSaveCommand));
  pointing(reading(snapshot.command("export <source> <file>")))
    .description("write a backup, or a point in a directory or bucket, as a plain etcd snapshot")
    .action(lazy(platform, async () => (await files()).snapshotExportCommand));
  snapshot
    .command("keygen <file>")
    .description("create an age key file and print its public key")
    .action(lazy(platform, async () => (await files()).snapshotKeygenCommand));
}

function registerRestore(platform: Platform, snapshot: Command): void {
  const command = pointing(
    readingObjects(
      targeting(platform, snapshot.command("restore <source>"), {
        needsCluster: (command) => "namespace" in command.opts(),
      }),
    ),
  )
    .description("restore a stopped cluster, create a new one, or restore one namespace of a running cluster")
    .option("-n, --namespace <name>", "recreate the missing objects of this namespace in the running cluster")
    .option("--dry-run", "with --namespace: only print what would be done")
    .option("--drop-unreadable", "omit rows that cannot be served instead of failing")
    .action(lazy(platform, async () => (await files()).snapshotRestoreCommand));
  const wholeCluster = [
    new Option("--masters <n>", "local cluster: 1, 3, 5 or 7 servers (default: unchanged, or 3)").argParser(
      shape("masters"),
    ),
    new Option("--workers <n>", "local cluster: number of agents (default: unchanged, or 2)").argParser(
      shape("workers"),
    ),
    new Option("--base-port <port>", "local cluster: first port").argParser(port),
    new Option("--runtime <runtime>", "container runtime").choices(["docker", "cri", "hollow"]),
    new Option("--advertise-address <ip>", "restore as a server with this address"),
    new Option("--name <name>", "name of that server (default: unchanged, or the host name)"),
    new Option(
      "--first-server <ip>",
      "restore several new servers at once: this one restores the store, and the others join it",
    ).conflicts(["copy", "newCredentials", "pkiDir"]),
    new Option("--cluster-cidr <cidrs>", "pod network of the source cluster"),
    new Option(
      "--config <file>",
      "take the fixed settings, such as the pod network, from the file that the server will start with",
    ).conflicts(["masters", "workers", "basePort"]),
    new Option(
      "--drop-restriction <name>",
      "do without this restriction of a k3s or kubeadm cluster; repeatable",
    ).argParser((name: string, earlier: readonly string[] | undefined) => [...(earlier ?? []), name]),
    new Option("--pki-dir <dir>", "import the API's CAs and the service account key of kubeadm or k3s"),
    new Option(
      "--new-credentials",
      "replace the CAs and the signing key; old kubeconfigs and tokens stop working",
    ).conflicts("pkiDir"),
    new Option("--no-schedule", "omit the backup policy"),
    new Option(
      "--copy",
      "create a separate cluster with new CAs and held namespaces, and without the virtual IP, pools or schedules",
    ),
  ];
  for (const option of wholeCluster) command.addOption(option.conflicts("namespace"));
  command.hook("preAction", () => {
    const { kubeconfig, namespace } = command.opts<{ kubeconfig?: string; namespace?: string }>();
    if (kubeconfig !== undefined && namespace === undefined)
      throw usageError(
        "a whole cluster is restored on its own machine",
        "run the command there with --data-dir, or pass --namespace",
      );
  });
}

function registerInspection(platform: Platform, snapshot: Command): void {
  pointing(reading(snapshot.command("status <source>")))
    .description("verify a snapshot and print its revision and size")
    .addOption(json())
    .action(lazy(platform, async () => (await files()).snapshotStatusCommand));
  pointing(
    readingObjects(
      targeting(platform, snapshot.command("check [source]"), { needsCluster: ({ args }) => args.length === 0 }),
    ),
  )
    .description("list the rows that cannot be served, in a snapshot or in the running cluster")
    .addOption(json())
    .hook("preAction", (check) => {
      // A backup is verified without this machine's keys, which a disaster would take, unless --data-dir names them.
      if (check.args.length > 0 && check.getOptionValueSource("dataDir") !== "cli")
        check.setOptionValue("dataDir", undefined);
    })
    .action(lazy(platform, async () => (await objects()).snapshotCheckCommand));
  pointing(readingObjects(snapshot.command("get <source> <resource> [name]")))
    .description("read objects from a snapshot without a cluster")
    .option("-n, --namespace <name>", "only this namespace (default: all)")
    .addOption(new Option("-o, --output <format>", "output format").choices(["json", "yaml", "name"]))
    .action(lazy(platform, async () => (await objects()).snapshotGetCommand));
  pointing(
    readingObjects(
      targeting(platform, snapshot.command("diff <source> [other]"), { needsCluster: needsRunningCluster }),
    ),
  )
    .description("compare a snapshot with another or with the running cluster; Secret values are hidden")
    .option("-n, --namespace <name>", "only this namespace")
    .option("--from-time <time>", "compare two points of the source, from this one on")
    .addOption(new Option("--from-revision <n>", "the same, from this revision").argParser(count).conflicts("fromTime"))
    .option("--all", "include Events and Leases")
    .option("--exit-code", "exit with 1 if there are differences")
    .addOption(json())
    .action(lazy(platform, async () => (await objects()).snapshotDiffCommand));
  readingObjects(snapshot.command("history <source> <resource> <name>"))
    .description("list the changes of one object in a directory or bucket of backups")
    .option("-n, --namespace <name>", "only this namespace (default: all)")
    .option("--since <time>", 'only later changes, such as "2h ago"')
    .option("--cluster <id>", "the cluster, if the source holds several")
    .option("--history <id>", "the history, if several of that cluster overlap")
    .addOption(json())
    .action(lazy(platform, async () => (await import("../commands/snapshot-history.ts")).snapshotHistoryCommand));
}

function needsRunningCluster(command: Command): boolean {
  const { fromTime, fromRevision } = command.opts<{ fromTime?: string; fromRevision?: number }>();
  return command.args.length === 1 && (fromTime ?? fromRevision) === undefined;
}
