// `triarch snapshot save`, `export`, `status`, `restore` and `keygen`.
import { dirname } from "node:path";
import { generateAgeKey, syncPath } from "@triarch/backups";
import { exportSnapshot, saveSnapshot, verifySnapshotFile, type SnapshotSaveOptions } from "@triarch/admin";
import { setting, settingNames, settingTable } from "@triarch/plans";
import { bytesText, OperationError, printable, renderTable, usageError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import {
  restoreCluster,
  outcomeLine,
  restoreNamespace,
  snapshotFailure,
  type ClusterRestoreOptions,
  type ObjectOutcome,
  type SourceOptions,
} from "@triarch/recovery";
import { terminalProgress, withNotes } from "../output/progress.ts";

export async function snapshotSaveCommand(
  platform: Platform,
  destination: string,
  options: SnapshotSaveOptions,
  signal?: AbortSignal,
): Promise<number> {
  printSaved(
    platform,
    destination,
    await saveSnapshot(destination, options, terminalProgress(platform), { signal, platform }),
  );
  return 0;
}

export async function snapshotExportCommand(
  platform: Platform,
  source: string,
  destination: string,
  options: SourceOptions,
  signal?: AbortSignal,
): Promise<number> {
  printSaved(
    platform,
    destination,
    await exportSnapshot({ source, destination }, withNotes(platform, options), terminalProgress(platform), {
      signal,
      platform,
    }),
  );
  return 0;
}

function printSaved(
  platform: Platform,
  file: string,
  { revision, totalKeys, sizeBytes, hash }: Awaited<ReturnType<typeof saveSnapshot>>,
) {
  const row = [file, String(revision), String(totalKeys), bytesText(sizeBytes), hash];
  platform.console.log(renderTable(["FILE", "REVISION", "ROWS", "SIZE", "HASH"], [row]));
}

/** Verifies a snapshot and prints what `etcdutl snapshot status` prints. */
export async function snapshotStatusCommand(
  platform: Platform,
  file: string,
  options: SourceOptions & { readonly output?: "json" },
  signal?: AbortSignal,
): Promise<number> {
  const status = await verifySnapshotFile(file, withNotes(platform, options), { signal, platform });
  const row = [status.hash, String(status.revision), String(status.totalKeys), bytesText(status.totalSizeBytes)];
  platform.console.log(
    options.output === "json"
      ? JSON.stringify({ file, ...status }, undefined, 2)
      : renderTable(["HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE"], [row]),
  );
  return 0;
}

export interface SnapshotRestoreOptions extends ClusterRestoreOptions {
  readonly namespace?: string;
  readonly dryRun?: boolean;
  readonly config?: string;
}

/** Restores a stopped cluster, or with `--namespace` one namespace of a running cluster. */
export async function snapshotRestoreCommand(
  platform: Platform,
  file: string,
  options: SnapshotRestoreOptions,
  signal?: AbortSignal,
): Promise<number> {
  const { namespace } = options;
  try {
    if (namespace !== undefined) {
      const print = (outcome: ObjectOutcome): void => platform.console.log(printable(outcomeLine(outcome)));
      const progress = terminalProgress(platform);
      const { failed } = await restoreNamespace(file, withNotes(platform, { ...options, namespace, progress }), print, {
        signal,
        platform,
      });
      if (failed > 0)
        platform.console.error(`Objects that are not as in the backup: ${failed}. See the lines with FAILED.`);
      return failed > 0 ? 1 : 0;
    }
    if (options.dryRun === true)
      throw usageError("--dry-run needs --namespace", "`triarch snapshot check` validates a whole snapshot");
    const whole = { ...(await configuredOptions(platform, options)), ...withNotes(platform, options), validateFile };
    platform.console.log(await restoreCluster(file, whole, terminalProgress(platform), { signal, platform }));
    return 0;
  } catch (error) {
    throw snapshotFailure(file, error);
  }
}

async function configuredOptions(
  platform: Platform,
  { config }: SnapshotRestoreOptions,
): Promise<Pick<ClusterRestoreOptions, "fixedSettings" | "configuredSettings" | "name" | "advertiseAddress">> {
  if (config === undefined) return {};
  const { hostOptions, readConfigFile } = await import("@triarch/host");
  const { settings } = hostOptions("server", { config }, await readConfigFile(config, { platform }), { platform });
  const fixed = settingNames.filter((key) => settingTable[key].fixed === true && key in settings);
  const [name, advertiseAddress] = [setting(settings, "name"), setting(settings, "advertise-address")];
  return {
    fixedSettings: Object.fromEntries(fixed.map((key) => [key, setting(settings, key)])),
    configuredSettings: settings,
    ...(name !== "" && { name }),
    ...(advertiseAddress !== "" && { advertiseAddress }),
  };
}

/** Writes a new age key and prints its public half. Never replaces a file. */
export async function snapshotKeygenCommand(platform: Platform, file: string): Promise<number> {
  if (platform.files.existsSync(file))
    throw new OperationError("alreadyExists", `${file} exists`, {
      remedy: "choose another name; backups may depend on that key",
    });
  const { content, recipient } = await generateAgeKey();
  await platform.files.writeFile(file, content, { flag: "wx", mode: 0o600, flush: true });
  await syncPath(dirname(file), { platform });
  platform.console.log(recipient);
  return 0;
}

async function validateFile(setting: string, content: Uint8Array): Promise<void> {
  await (await import("@triarch/apiserver")).validateSettingFile(setting, content);
}
