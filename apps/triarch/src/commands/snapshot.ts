// `triarch snapshot save`, `export`, `status`, `restore` and `keygen`.
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { generateAgeKey, syncPath } from "@triarch/backup";
import { exportSnapshot, saveSnapshot, verifySnapshotFile, type SnapshotSaveOptions } from "@triarch/admin";
import { bytesText, OperationError, printable, renderTable, usageError } from "@triarch/operation";
import {
  restoreCluster,
  restoreNamespace,
  snapshotFailure,
  type ClusterRestoreOptions,
  type ObjectOutcome,
  type SourceOptions,
} from "@triarch/recovery";
import { terminalProgress, withNotes } from "../output/progress.ts";

export async function snapshotSaveCommand(
  destination: string,
  options: SnapshotSaveOptions,
  signal?: AbortSignal,
): Promise<number> {
  printSaved(destination, await saveSnapshot(destination, options, terminalProgress(), signal));
  return 0;
}

export async function snapshotExportCommand(
  source: string,
  destination: string,
  options: SourceOptions,
  signal?: AbortSignal,
): Promise<number> {
  printSaved(
    destination,
    await exportSnapshot({ source, destination }, withNotes(options), terminalProgress(), signal),
  );
  return 0;
}

function printSaved(file: string, { revision, totalKeys, sizeBytes, hash }: Awaited<ReturnType<typeof saveSnapshot>>) {
  const row = [file, String(revision), String(totalKeys), bytesText(sizeBytes), hash];
  console.log(renderTable(["FILE", "REVISION", "ROWS", "SIZE", "HASH"], [row]));
}

/** Verifies a snapshot and prints what `etcdutl snapshot status` prints. */
export async function snapshotStatusCommand(
  file: string,
  options: SourceOptions & { readonly output?: "json" },
  signal?: AbortSignal,
): Promise<number> {
  const status = await verifySnapshotFile(file, withNotes(options), signal);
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
      const { failed } = await restoreNamespace(file, withNotes({ ...options, namespace }), print, signal);
      if (failed > 0) console.error(`Objects that are not as in the backup: ${failed}. See the lines with FAILED.`);
      return failed > 0 ? 1 : 0;
    }
    if (options.dryRun === true)
      throw usageError("--dry-run needs --namespace", "`triarch snapshot check` validates a whole snapshot");
    console.log(await restoreCluster(file, { ...withNotes(options), validateFile }, terminalProgress(), signal));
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

async function validateFile(setting: string, content: Uint8Array): Promise<void> {
  await (await import("@triarch/apiserver")).validateSettingFile(setting, content);
}
