// Saves a verified snapshot of the running cluster to a file or a bucket.
import type { mkdtempDisposable } from "node:fs/promises";
import { dirname, join } from "node:path";
import { openCluster, type ClusterConnection, type ClusterTarget } from "@triarch/cluster-api";
import {
  bundleArchive,
  chunksOf,
  cipherOf,
  encrypterOf,
  gzipped,
  isS3Url,
  largeTemporaryDirectory,
  openS3Folder,
  protectionOf,
  syncPath,
  writeChunks,
  type Chunks,
} from "@triarch/backups";
import { snapshotStatus } from "@triarch/bbolt";
import { checkRestorable } from "@triarch/etcd-server";
import { bytesText, messageOf, OperationError, usageError, type Progress, type Step } from "@triarch/reporting";
import type { Abortable, Platform, WithPlatform } from "@triarch/platform";
import {
  collectAttachments,
  downloadSnapshot,
  newestMember,
  openSnapshot,
  s3Object,
  snapshotFailure,
  type S3Options,
  type SourceOptions,
} from "@triarch/recovery";
import { currentRecipients } from "../backup-state/replaced-recovery-key.ts";

export interface SnapshotSaveOptions extends S3Options, ClusterTarget {
  readonly bundle?: boolean;
  readonly compress?: boolean;
  readonly keyFile?: string;
  readonly recipient?: readonly string[];
}

/** The destination is written or replaced only by a complete, verified snapshot. */
export async function saveSnapshot(
  destination: string,
  options: SnapshotSaveOptions,
  progress: Progress,
  { platform, signal }: WithPlatform & Abortable,
): Promise<{
  readonly revision: number;
  readonly totalKeys: number;
  readonly sizeBytes: number;
  readonly hash: string;
}> {
  const access = await openCluster(options, { platform });
  const pack = await packer(access, options, progress);
  const member = await newestMember(access);
  if (member.status.leader === 0n) progress.note(`${member.name} has no leader; its data may be out of date`);
  await using nearby = await scratchIn(
    platform,
    isS3Url(destination) ? largeTemporaryDirectory({ platform }) : dirname(destination),
  );
  // The plaintext of an encrypted backup stays off the backup medium.
  await using local =
    pack && (await scratchIn(platform, access.directory?.paths.root ?? largeTemporaryDirectory({ platform })));
  const part = join(nearby.path, "part");
  const plain = local ? join(local.path, "snapshot.db") : part;
  const limits = (step: Step) => ({ signal, onProgress: (size: number) => step.detail(bytesText(size)) });
  let size = await progress.step(
    `Saving from ${member.name}`,
    (step) => downloadSnapshot(access, member, plain, limits(step)),
    bytesText,
  );
  const { revision, totalKeys, hash } = await progress.step("Verifying", () =>
    verifySnapshotFile(plain, {}, { platform }),
  );
  if (pack)
    size = await progress.step(
      "Packing",
      (step) => writeChunks(part, pack(plain), { ...limits(step), platform }),
      bytesText,
    );
  const replaced = isS3Url(destination)
    ? await progress.step("Uploading", (step) =>
        upload(platform, part, s3Object(destination, options, { platform }), step, signal),
      )
    : await publish(platform, part, destination);
  if (options.bundle !== true && (await access.readSecretsKeys()).keys.length > 0)
    progress.note(
      "Secrets are encrypted, and this file has no keys: also keep `triarch secrets-encryption export`, or save a --bundle",
    );
  if (replaced) progress.note(`replaced the existing ${destination}`);
  return { revision, totalKeys, sizeBytes: size, hash };
}

/** Writes a snapshot file, or a point of an archive, as a plain etcd snapshot. */
export async function exportSnapshot(
  { source, destination }: { readonly source: string; readonly destination: string },
  options: SourceOptions,
  progress: Progress,
  { platform, signal }: WithPlatform & Abortable,
): ReturnType<typeof saveSnapshot> {
  if (isS3Url(destination))
    throw usageError("an export is not encrypted, and is written to a file", "name a local path");
  await using nearby = await scratchIn(platform, dirname(destination));
  const part = join(nearby.path, "part");
  const read = async (): Promise<number> => {
    await using snapshot = await openSnapshot(source, options, { signal, platform });
    return await writeChunks(part, chunksOf(snapshot.file, { platform }), { signal, platform });
  };
  const sizeBytes = await progress.step("Reading the backup", read, bytesText);
  const { skipHashCheck = false } = options;
  const { revision, totalKeys, hash } = await progress.step("Verifying", () =>
    verifySnapshotFile(part, { skipHashCheck }, { platform }),
  );
  if (await publish(platform, part, destination)) progress.note(`replaced the existing ${destination}`);
  return { revision, totalKeys, sizeBytes, hash };
}

/** @returns undefined if the snapshot is saved as it is */
async function packer(
  cluster: ClusterConnection,
  { bundle, compress, keyFile, recipient = [] }: SnapshotSaveOptions,
  progress: Progress,
): Promise<((file: string) => Chunks) | undefined> {
  const { platform, directory } = cluster;
  if (bundle && directory === undefined) {
    throw new OperationError("unsupported", "a bundle contains the CAs' keys, which are not sent to another machine", {
      remedy: "run the command on a server, or omit --bundle",
    });
  }
  const protection = await protectionOf(keyFile, { given: recipient, platform });
  const content = (file: string): Chunks =>
    compress ? gzipped(chunksOf(file, { platform })) : chunksOf(file, { platform });
  if (cipherOf(protection) === undefined) {
    if (!bundle) return compress ? content : undefined;
    throw usageError(
      "a bundle contains the cluster's keys and must be encrypted",
      "pass --key-file or --recipient; `triarch snapshot keygen FILE` creates a key",
    );
  }
  const recipients = await currentRecipients(cluster, protection.recipients, progress);
  const encrypt = await encrypterOf({ ...protection, recipients }, { platform });
  const attachments = bundle && directory && (await collectAttachments(directory, { platform }));
  return (file) => encrypt(attachments ? gzipped(bundleArchive(file, attachments, { platform })) : content(file));
}

function scratchIn(platform: Platform, folder: string): ReturnType<typeof mkdtempDisposable> {
  return platform.files.mkdtempDisposable(join(folder, ".triarch-save-")).catch((error: unknown) => {
    throw new OperationError("unwritable", `cannot write to ${folder}: ${messageOf(error)}`, { cause: error });
  });
}

/** @returns whether a file was replaced */
async function publish(platform: Platform, part: string, destination: string): Promise<boolean> {
  const replaced = platform.files.existsSync(destination);
  await syncPath(part, { platform });
  await platform.files.rename(part, destination);
  await syncPath(dirname(destination), { platform });
  return replaced;
}

/** @returns whether an object was replaced */
async function upload(
  platform: Platform,
  file: string,
  { location, name }: ReturnType<typeof s3Object>,
  step: Step,
  signal?: AbortSignal,
): Promise<boolean> {
  using folder = await openS3Folder(location, { signal, platform });
  const replaced = (await folder.list({ startingWith: name })).some((object) => object.name === name);
  await folder.upload(name, file, (size) => step.detail(bytesText(size)));
  return replaced;
}

/** Verifies a snapshot. */
export async function verifySnapshotFile(
  file: string,
  options: SourceOptions,
  { platform, signal }: WithPlatform & Abortable,
) {
  await using snapshot = await openSnapshot(file, options, { signal, platform });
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
