// `triarch snapshot save`, `status`, `restore` and `keygen`.
import { existsSync } from "node:fs";
import { mkdtempDisposable, rename, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { snapshotStatus } from "@triarch/bbolt";
import { checkRestorable } from "@triarch/etcd-server";
import {
  ageEncrypter,
  bundleArchive,
  chunksOf,
  generateAgeKey,
  gzipped,
  isS3Url,
  openS3Folder,
  recipientsOf,
  syncPath,
  writeChunks,
  type Chunks,
} from "@triarch/backup";
import { openAdminAccess, type AdminAccess } from "@triarch/data-dir";
import {
  bytesText,
  messageOf,
  OperationError,
  printable,
  renderTable,
  usageError,
  type Step,
} from "@triarch/operation";
import {
  collectAttachments,
  downloadSnapshot,
  newestMember,
  openSnapshot,
  restoreCluster,
  restoreNamespace,
  s3Object,
  snapshotFailure,
  type ClusterRestoreOptions,
  type ObjectOutcome,
  type S3Options,
  type SourceOptions,
} from "@triarch/recovery";
import { terminalProgress } from "../output/progress.ts";

export interface SnapshotSaveOptions extends S3Options {
  readonly dataDir: string;
  readonly bundle?: boolean;
  readonly compress?: boolean;
  readonly keyFile?: string;
  readonly recipient?: readonly string[];
}

/** The destination is written or replaced only by a complete, verified snapshot. */
export async function snapshotSaveCommand(
  destination: string,
  options: SnapshotSaveOptions,
  signal?: AbortSignal,
): Promise<number> {
  const access = await openAdminAccess(options.dataDir);
  const pack = await packer(access, options);
  const member = await newestMember(access);
  const progress = terminalProgress();
  if (member.status.leader === 0n) progress.note(`${member.name} has no leader; its data may be out of date`);
  await using nearby = await scratchIn(isS3Url(destination) ? tmpdir() : dirname(destination));
  // The plaintext of an encrypted backup stays off the backup medium.
  await using local = pack && (await scratchIn(access.directory.paths.root));
  const part = join(nearby.path, "part");
  const plain = local ? join(local.path, "snapshot.db") : part;
  const limits = (step: Step) => ({ signal, onProgress: (size: number) => step.detail(bytesText(size)) });
  let size = await progress.step(
    `Saving from ${member.name}`,
    (step) => downloadSnapshot(access, member, plain, limits(step)),
    bytesText,
  );
  const { revision, totalKeys, hash } = await progress.step("Verifying", () => readStatus(plain, {}));
  if (pack) size = await progress.step("Packing", (step) => writeChunks(part, pack(plain), limits(step)), bytesText);
  const replaced = isS3Url(destination)
    ? await progress.step("Uploading", (step) => upload(part, s3Object(destination, options), step, signal))
    : await publish(part, destination);
  if (replaced) progress.note(`replaced the existing ${destination}`);
  console.log(
    renderTable(
      ["FILE", "REVISION", "ROWS", "SIZE", "HASH"],
      [[destination, String(revision), String(totalKeys), bytesText(size), hash]],
    ),
  );
  return 0;
}

/** Verifies a snapshot and prints what `etcdutl snapshot status` prints. */
export async function snapshotStatusCommand(
  file: string,
  options: SourceOptions & { readonly output?: "json" },
  signal?: AbortSignal,
): Promise<number> {
  const status = await readStatus(file, options, signal);
  const row = [status.hash, String(status.revision), String(status.totalKeys), bytesText(status.totalSizeBytes)];
  console.log(
    options.output === "json"
      ? JSON.stringify({ file, ...status }, undefined, 2)
      : renderTable(["HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE"], [row]),
  );
  return 0;
}

export interface SnapshotRestoreOptions extends ClusterRestoreOptions {
  readonly namespace?: string;
  readonly dryRun?: boolean;
}

/** Restores a stopped cluster, or with `--namespace` one namespace of a running cluster. */
export async function snapshotRestoreCommand(
  file: string,
  options: SnapshotRestoreOptions,
  signal?: AbortSignal,
): Promise<number> {
  const { namespace } = options;
  try {
    if (namespace !== undefined) {
      const print = ({ label, outcome }: ObjectOutcome): void => console.log(printable(`${label} ${outcome}`));
      const { failed } = await restoreNamespace(file, { ...options, namespace }, print, signal);
      return failed > 0 ? 1 : 0;
    }
    if (options.dryRun === true)
      throw usageError("--dry-run needs --namespace", "`triarch snapshot check` validates a whole snapshot");
    console.log(await restoreCluster(file, options, terminalProgress(), signal));
    return 0;
  } catch (error) {
    throw snapshotFailure(file, error);
  }
}

/** Writes a new age key and prints its public half. Never replaces a file. */
export async function snapshotKeygenCommand(file: string): Promise<number> {
  if (existsSync(file))
    throw new OperationError("alreadyExists", `${file} exists`, {
      remedy: "choose another name; backups may depend on that key",
    });
  const { content, recipient } = await generateAgeKey();
  await writeFile(file, content, { flag: "wx", mode: 0o600, flush: true });
  await syncPath(dirname(file));
  console.log(recipient);
  return 0;
}

/** @returns undefined if the snapshot is saved as it is */
async function packer(
  { directory }: AdminAccess,
  { bundle, compress, keyFile, recipient = [] }: SnapshotSaveOptions,
): Promise<((file: string) => Chunks) | undefined> {
  const recipients = [...recipient, ...(keyFile === undefined ? [] : await recipientsOf(keyFile))];
  const content = (file: string): Chunks => (compress ? gzipped(chunksOf(file)) : chunksOf(file));
  if (recipients.length === 0) {
    if (!bundle) return compress ? content : undefined;
    throw usageError(
      "a bundle contains the cluster's keys and must be encrypted",
      "pass --key-file or --recipient; `triarch snapshot keygen FILE` creates a key",
    );
  }
  const encrypt = await ageEncrypter(recipients);
  const attachments = bundle && (await collectAttachments(directory));
  return (file) => encrypt(attachments ? gzipped(bundleArchive(file, attachments)) : content(file));
}

function scratchIn(folder: string): ReturnType<typeof mkdtempDisposable> {
  return mkdtempDisposable(join(folder, ".triarch-save-")).catch((error: unknown) => {
    throw new OperationError("unwritable", `cannot write to ${folder}: ${messageOf(error)}`, { cause: error });
  });
}

/** @returns whether a file was replaced */
async function publish(part: string, destination: string): Promise<boolean> {
  const replaced = existsSync(destination);
  await syncPath(part);
  await rename(part, destination);
  await syncPath(dirname(destination));
  return replaced;
}

/** @returns whether an object was replaced */
async function upload(
  file: string,
  { location, name }: ReturnType<typeof s3Object>,
  step: Step,
  signal?: AbortSignal,
): Promise<boolean> {
  using folder = await openS3Folder(location, signal);
  const replaced = (await folder.list({ startingWith: name })).some((object) => object.name === name);
  await folder.upload(name, file, (size) => step.detail(bytesText(size)));
  return replaced;
}

async function readStatus(file: string, options: SourceOptions, signal?: AbortSignal) {
  await using snapshot = await openSnapshot(file, options, { signal });
  try {
    const status = await snapshotStatus(snapshot.source, undefined);
    await checkRestorable(snapshot.reader);
    return {
      ...status,
      hash: status.hash.toString(16).padStart(8, "0"),
      encrypted: snapshot.encrypted,
      bundle: snapshot.attachments.size > 0,
    };
  } catch (error) {
    throw snapshotFailure(file, error);
  }
}
