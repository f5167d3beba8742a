// Options that several `snapshot` commands share.
import { Option, type Command } from "commander";
import { s3Addressings } from "@triarch/backups";
import { count, keyFile } from "./options.ts";

export function recipients(): Option {
  return new Option("--recipient <key>", "encrypt for this age public key (repeatable)").argParser(
    (key, keys: string[] = []) => [...keys, key],
  );
}

/** For a command whose source may be a directory or a bucket prefix. */
export function pointing(command: Command): Command {
  return command
    .optionsGroup("The point in a directory or bucket:")
    .option("--to-time <time>", 'the state at this time: RFC 3339, a local time, or "10m ago"')
    .addOption(new Option("--to-revision <n>", "the state at this revision").argParser(count).conflicts("toTime"))
    .addOption(new Option("--latest", "the last archived state").conflicts(["toTime", "toRevision"]))
    .option("--cluster <id>", "the cluster, if the source holds several")
    .option("--history <id>", "the history, if several of that cluster overlap")
    .optionsGroup("Options:");
}

export function usingS3(command: Command): Command {
  return command
    .optionsGroup("S3 options:")
    .option("--s3-endpoint <url>", "S3-compatible service (default: AWS_ENDPOINT_URL, or AWS)")
    .option("--s3-region <region>", "region (default: that of the AWS configuration, or us-east-1)")
    .option("--s3-credentials-file <file>", "credentials (default: the AWS credential chain)")
    .option("--s3-ca-file <file>", "CAs to trust beside the system's (default: AWS_CA_BUNDLE)")
    .addOption(new Option("--s3-addressing <style>", "default: path with --s3-endpoint").choices(s3Addressings))
    .optionsGroup("Options:");
}

export function reading(command: Command): Command {
  return usingS3(command)
    .addOption(keyFile())
    .option("--skip-hash-check", "accept a database without a checksum, such as etcd's member/snap/db")
    .option(
      "--quota-backend-bytes <n>",
      "database quota; limits how far an archive may expand (default: 2 GiB)",
      (text) => String(count(text)),
    );
}

export function readingObjects(command: Command): Command {
  return reading(command).option(
    "--encryption-provider-config <file>",
    "EncryptionConfiguration for rows that are encrypted at rest",
  );
}
