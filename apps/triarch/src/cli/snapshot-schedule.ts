import { Option, type Command } from "commander";
import type { Platform } from "@triarch/platform";
import { lazy } from "./action.ts";
import { json } from "./options.ts";
import { recipients, usingS3 } from "./snapshot-options.ts";
import { targeting } from "./target.ts";

const commands = () => import("../commands/snapshot-schedule.ts");

/** Registers `triarch snapshot schedule` and `triarch snapshot list`. */
export function registerSchedule(platform: Platform, snapshot: Command): void {
  usingS3(targeting(platform, snapshot.command("schedule")))
    .description("show or change the backup policy; omitted flags keep their values")
    .option("--every <duration>", "interval of full snapshots, such as 30m, 6h or 1d")
    .option("--continuous", "archive every change, also to the bucket (default: only to a server's directory)")
    .option("--no-continuous", "take only full snapshots")
    .option("--directory <dir>", "directory on each server (default: snapshots in the data directory)")
    .option("--keep <n>", "number of snapshots to keep, with the changes between them (default: 24)")
    .option("--keep-age <duration>", "limit --keep by age, except for the newest; 0 removes the limit")
    .option("--keep-hourly <n>", "also keep the last snapshot of this many hours")
    .option("--keep-daily <n>", "also keep the last snapshot of this many days")
    .option("--keep-weekly <n>", "also keep the last snapshot of this many weeks")
    .addOption(recipients())
    .option("--key-file <file>", "encrypt for this age key (servers get its public half), or with a hexadecimal key")
    .option("--no-encryption", "remove the key")
    .option("--compress", "compress with gzip (default on servers)")
    .option("--no-compress", "do not compress")
    .option("--s3-url <url>", "also upload to s3://BUCKET/PREFIX")
    .option("--no-s3", "remove the bucket")
    .option("--volumes", "also save the files of local-path volumes (default with a new bucket or directory)")
    .option("--no-volumes", "do not save the files of volumes")
    .option("--drill-every <duration>", "run the drill point-in-time-restore at this interval; 0 ends that")
    .option("--drill-key-file <file>", "the private key for that drill, on each server")
    .option("--stop", "stop taking backups, and keep the policy")
    .option("--resume", "take backups again")
    .addOption(json())
    .action(lazy(platform, async () => (await commands()).snapshotScheduleCommand));
  const needsCluster = (command: Command): boolean => command.args.length === 0 && !("directory" in command.opts());
  usingS3(targeting(platform, snapshot.command("list [source]"), { needsCluster }))
    .description("list the scheduled snapshots, newest first, and the periods that can be restored")
    .option("--directory <dir>", "directory to list (default: the schedule's)")
    .addOption(new Option("--s3-url <url>", "list s3://BUCKET/PREFIX instead").conflicts("directory"))
    .addOption(json())
    .action(lazy(platform, async () => (await commands()).snapshotListSourceCommand));
}
