// Reads and writes the files that a bundle carries beside its snapshot.
import { join } from "node:path";
import { readBundle, type Attachments } from "@triarch/backups";
import { decodeText, utf8Text } from "@triarch/base";
import { readUserFile } from "@triarch/config-file";
import { combineConfigurations, parseEncryptionConfiguration, type EncryptionConfiguration } from "@triarch/encryption";
import {
  describeBundle,
  fileSettings,
  keyringName,
  machineSettings,
  parseKeyring,
  secretsKeysText,
  type BundleManifest,
  type DirectoryOf,
} from "@triarch/host-files";
import { emptyKeyring, isListSetting, settingList, type Keyring, type Settings } from "@triarch/plans";
import { OperationError } from "@triarch/reporting";
import { decodeLedger, type LedgerEntry } from "@triarch/pki";
import type { Platform, WithPlatform } from "@triarch/platform";

/** Reads the credentials and the configuration that do not depend on this machine. */
export function collectAttachments(
  { paths, spec }: DirectoryOf<"local" | "server">,
  { platform }: WithPlatform,
): Promise<Attachments> {
  return readBundle(describeBundle(spec, paths.root), { platform });
}

/** @returns undefined for a snapshot that is not a bundle */
export function readManifest(attachments: Attachments): BundleManifest | undefined {
  if (attachments.size === 0) return undefined;
  const manifest = parseManifest(attachment(attachments, "manifest.json"));
  const { formatVersion, clusterId, incarnation = 0, settings } = manifest;
  const hasIdentity =
    typeof clusterId === "string" &&
    /^[\da-f]{6}$/.test(clusterId) &&
    Number.isSafeInteger(incarnation) &&
    incarnation >= 0;
  if (formatVersion === 1 && hasIdentity && Object(settings) === settings) {
    const shared = Object.entries(settings).filter(([name]) => !machineSettings.includes(name));
    return { ...manifest, settings: Object.fromEntries(shared) };
  }
  throw new OperationError("unknownFormat", "the bundle's manifest has an unknown format", {
    remedy: "use the version of triarch that saved it; nothing was changed",
  });
}

function parseManifest(content: Uint8Array): BundleManifest {
  try {
    return Object(JSON.parse(decodeText(content))) as BundleManifest;
  } catch (cause) {
    const remedy = "use another backup; nothing was changed";
    throw new OperationError("damaged", "the bundle's manifest.json is not JSON", { remedy, cause });
  }
}

/** The bundle's settings for the data directory `root`, and the files to put there for them. */
export function bundledSettings(attachments: Attachments, root: string, isTaken: (name: string) => boolean) {
  const all = Object.entries(readManifest(attachments)?.settings ?? {});
  const settings = { ...(Object.fromEntries(all.filter(([name]) => isTaken(name))) as Settings) };
  const files = new Map<string, Uint8Array | string>();
  for (const name of fileSettings.filter((candidate) => candidate in settings)) {
    const installed = settingList(settings, name).map((bundled, i) => {
      files.set(`pki/${name}-${i}`, attachment(attachments, bundled));
      return join(root, `pki/${name}-${i}`);
    });
    settings[name] = isListSetting(name) ? installed : installed.join();
  }
  return { settings, files };
}

/**
 * The keys for rows that are encrypted at rest: those of `keyring`, and a configuration from the flag, else the bundle,
 * else the cluster's settings.
 */
export async function encryptionConfiguration(
  platform: Platform,
  flag: string | undefined,
  attachments: Attachments,
  settings: Settings = {},
  keyring: Keyring = emptyKeyring,
): Promise<EncryptionConfiguration | undefined> {
  const bundled = flag === undefined ? attachments.get("files/encryption-provider-config-0") : undefined;
  const file = flag ?? settingList(settings, "encryption-provider-config")[0];
  const own =
    bundled !== undefined
      ? parseEncryptionConfiguration(bundled, "the bundle")
      : file === undefined
        ? undefined
        : parseEncryptionConfiguration(await readUserFile(file, { platform }), file);
  return withKeyring(own, keyring);
}

export function withKeyring(
  configuration: EncryptionConfiguration | undefined,
  { secrets }: Keyring,
): EncryptionConfiguration | undefined {
  if (secrets.keys.length === 0) return configuration;
  return combineConfigurations(configuration, parseEncryptionConfiguration(secretsKeysText(secrets), "the keyring"));
}

/** Empty for a snapshot that is not a bundle, or whose cluster has none. */
export function bundledKeyring(attachments: Attachments): Keyring {
  const content = attachments.get(`pki/${keyringName}`);
  return content === undefined ? emptyKeyring : parseKeyring(utf8Text(content), "the bundle's keyring");
}

/** Empty for a snapshot that is not a bundle. @throws OperationError */
export function bundledLedger(attachments: Attachments): readonly LedgerEntry[] {
  const content = attachments.get("pki/ledger.json");
  try {
    return content === undefined ? [] : decodeLedger(utf8Text(content));
  } catch (cause) {
    const remedy = "use another backup; nothing was changed";
    throw new OperationError("damaged", "the bundle's ledger of certificates is damaged", { remedy, cause });
  }
}

export function attachment(attachments: Attachments, name: string): Uint8Array {
  const content = attachments.get(name);
  if (content === undefined) throw new OperationError("damaged", `the bundle lacks ${JSON.stringify(name)}`);
  return content;
}
