import { Option, type Command } from "commander";
import { usageError } from "@triarch/operation";
import { lazy } from "./action.ts";
import { count, dataDir, json, keyFile, port, shape } from "./options.ts";
import { targeting } from "./target.ts";

const files = () => import("../commands/snapshot.ts");
const objects = () => import("../commands/snapshot-objects.ts");
const schedule = () => import("../commands/snapshot-schedule.ts");
const recovery = () => import("../commands/recover.ts");

/** Registers `triarch snapshot`, `triarch recover` and `triarch repair`. */
export function registerSnapshotCommands(program: Command): void {
  const snapshot = program
    .command("snapshot")
    .description("save, inspect and restore etcd-compatible snapshots; a file may be an s3:// URL");
  registerSave(snapshot);
  registerRestore(snapshot);
  registerInspection(snapshot);
  registerSchedule(snapshot);
  program
    .command("recover")
    .description("rebuild a cluster that has lost its quorum from the most recent survivor")
    .addOption(dataDir())
    .option("-y, --yes", "do not prompt for confirmation")
    .action(lazy(async () => (await recovery()).recoverCommand));
  program
    .command("repair")
    .description("rebuild the damaged store of a single-member cluster, keeping the original")
    .addOption(dataDir())
    .option("-y, --yes", "do not prompt for confirmation")
    .action(lazy(async () => (await recovery()).repairCommand));
}

function registerSave(snapshot: Command): void {
  usingS3(targeting(snapshot.command("save <file>")))
    .description("save and verify a snapshot of the running cluster")
    .option("--bundle", "include the CAs, keys and configuration; needs --key-file or --recipient")
    .option("--compress", "compress with gzip")
    .option("--key-file <file>", "encrypt for the age key in this file")
    .option("--recipient <key>", "encrypt for this age public key (repeatable)", (key, keys: string[] = []) => [
      ...keys,
      key,
    ])
    .action(lazy(async () => (await files()).snapshotSaveCommand));
  snapshot
    .command("keygen <file>")
    .description("create an age key file and print its public key")
    .action(lazy(async () => (await files()).snapshotKeygenCommand));
}

function registerRestore(snapshot: Command): void {
  const command = readingObjects(
    targeting(snapshot.command("restore <file>"), (command) => "namespace" in command.opts()),
  )
    .description("restore a stopped cluster, create a new one, or restore one namespace of a running cluster")
    .option("-n, --namespace <name>", "recreate the missing objects of this namespace in the running cluster")
    .option("--dry-run", "with --namespace: only print what would be done")
    .option("--drop-unreadable", "omit rows that cannot be served instead of failing")
    .action(lazy(async () => (await files()).snapshotRestoreCommand));
  const wholeCluster = [
    new Option("--masters <n>", "local cluster: 1, 3, 5 or 7 masters (default: unchanged, or 3)").argParser(
      shape("masters"),
    ),
    new Option("--workers <n>", "local cluster: number of workers (default: unchanged, or 2)").argParser(
      shape("workers"),
    ),
    new Option("--base-port <port>", "local cluster: first port").argParser(port),
    new Option("--runtime <runtime>", "container runtime").choices(["docker", "cri", "hollow"]),
    new Option("--advertise-address <ip>", "restore as a server with this address"),
    new Option("--name <name>", "name of that server (default: unchanged, or the host name)"),
    new Option("--cluster-cidr <cidrs>", "pod network of the source cluster"),
    new Option("--pki-dir <dir>", "import the CAs and the service account key of kubeadm or k3s"),
    new Option(
      "--new-credentials",
      "replace the CAs and the signing key; old kubeconfigs and tokens stop working",
    ).conflicts("pkiDir"),
    new Option("--no-schedule", "omit the snapshot's backup schedule"),
    new Option("--copy", "create a separate cluster that never supersedes the original; implies --no-schedule"),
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

function registerInspection(snapshot: Command): void {
  reading(snapshot.command("status <file>"))
    .description("verify a snapshot and print its revision and size")
    .addOption(json())
    .action(lazy(async () => (await files()).snapshotStatusCommand));
  readingObjects(targeting(snapshot.command("check [file]"), ({ args }) => args.length === 0))
    .description("list the rows that cannot be served, in a snapshot or in the running cluster")
    .addOption(json())
    .action(lazy(async () => (await objects()).snapshotCheckCommand));
  readingObjects(snapshot.command("get <file> <resource> [name]"))
    .description("read objects from a snapshot without a cluster")
    .option("-n, --namespace <name>", "only this namespace (default: all)")
    .addOption(new Option("-o, --output <format>", "output format").choices(["json", "yaml", "name"]))
    .action(lazy(async () => (await objects()).snapshotGetCommand));
  readingObjects(targeting(snapshot.command("diff <file> [other]"), ({ args }) => args.length === 1))
    .description("compare a snapshot with another or with the running cluster; Secret values are hidden")
    .option("-n, --namespace <name>", "only this namespace")
    .option("--all", "include Events and Leases")
    .option("--exit-code", "exit with 1 if there are differences")
    .addOption(json())
    .action(lazy(async () => (await objects()).snapshotDiffCommand));
}

function registerSchedule(snapshot: Command): void {
  usingS3(targeting(snapshot.command("schedule")))
    .description("show, set (--every) or stop (--stop) the snapshots that the leader takes and verifies")
    .option("--every <duration>", "interval, such as 30m, 6h or 1d")
    .option("--directory <dir>", "directory on each master (default: snapshots in the data directory)")
    .option("--keep <n>", "number of snapshots to keep (default 24)")
    .option("--keep-age <duration>", "delete older snapshots, except the newest")
    .option("--key-file <file>", "encrypt with this key, present on each master (openssl rand -hex 32)")
    .option("--compress", "compress with gzip (default on servers)")
    .option("--no-compress", "do not compress")
    .option("--s3-url <url>", "also upload to s3://BUCKET/PREFIX")
    .option("--stop", "stop taking snapshots")
    .addOption(json())
    .action(lazy(async () => (await schedule()).snapshotScheduleCommand));
  usingS3(targeting(snapshot.command("list"), (command) => !("directory" in command.opts())))
    .description("list the scheduled snapshots, newest first")
    .option("--directory <dir>", "directory to list (default: the schedule's)")
    .addOption(new Option("--s3-url <url>", "list s3://BUCKET/PREFIX instead").conflicts("directory"))
    .addOption(json())
    .action(lazy(async () => (await schedule()).snapshotListCommand));
}

function usingS3(command: Command): Command {
  return command
    .optionsGroup("S3 options:")
    .option("--s3-endpoint <url>", "S3-compatible server (default: AWS_ENDPOINT_URL, or AWS)")
    .option("--s3-region <region>", "region (default: AWS_REGION, or us-east-1)")
    .option("--s3-credentials-file <file>", "credentials (default: AWS_ACCESS_KEY_ID, or ~/.aws/credentials)")
    .optionsGroup("Options:");
}

function reading(command: Command): Command {
  return usingS3(command)
    .addOption(keyFile())
    .option("--skip-hash-check", "accept a database without a checksum, such as etcd's member/snap/db")
    .option(
      "--quota-backend-bytes <n>",
      "database quota; limits how far an archive may expand (default: 2 GiB)",
      (text) => String(count(text)),
    );
}

function readingObjects(command: Command): Command {
  return reading(command).option(
    "--encryption-provider-config <file>",
    "EncryptionConfiguration for rows that are encrypted at rest",
  );
}
