// The schema of `spec.backup`, which `kubectl explain cluster.spec.backup` prints.
import type { BackupSpec } from "@triarch/backups";

const text = (description: string): object => ({ type: "string", description });
const flag = (description: string): object => ({ type: "boolean", description });
const count = (description: string, minimum = 0): object => ({ type: "integer", minimum, description });

const s3 = {
  url: text("s3://BUCKET/PREFIX"),
  endpoint: text("An S3-compatible server. Default: AWS."),
  region: text("The region to sign requests for."),
  credentialsFile: text("A credentials file on each server. Default: the AWS credential chain."),
  caFile: text("Further CAs to trust, on each server."),
  addressing: { type: "string", enum: ["path", "virtual"], description: "How requests name the bucket." },
} satisfies Record<keyof NonNullable<BackupSpec["s3"]>, object>;

export const backupSchema = {
  type: "object",
  description: "The backup policy. A change takes effect once every server has checked it; see status.backup.",
  properties: {
    every: text("The interval of full snapshots. Default: 6h."),
    continuous: flag("Archive every change, also to the bucket. Default: only to a server's directory."),
    stopped: flag("Take no backups, and keep the other values."),
    directory: text("A directory on each server. Default: snapshots in its data directory."),
    compress: flag("Compress snapshots with gzip. Default: true."),
    keep: count("Snapshots to keep, with the changes between them. Default: 24.", 1),
    keepAge: text("Limits keep by age."),
    keepHourly: count("Also keep the last snapshot of this many hours."),
    keepDaily: count("Also keep the last snapshot of this many days."),
    keepWeekly: count("Also keep the last snapshot of this many weeks."),
    recipients: { type: "array", items: { type: "string" }, description: "Public keys of age to encrypt for." },
    keyFile: text("A hexadecimal key on each server, in place of recipients."),
    s3: { type: "object", required: ["url"], description: "A bucket to upload to.", properties: s3 },
    volumes: flag("Also save the files of local-path volumes. It is set with the first bucket or directory."),
    drillEvery: text("The interval of the drill point-in-time-restore."),
    drillKeyFile: text("The private key for that drill, on each server."),
  } satisfies Record<keyof BackupSpec, object>,
};
