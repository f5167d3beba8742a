// What a bundle carries beside the snapshot: manifest.json, pki/ with the CAs and the signing key, and files/ with the
// files that settings name. Leaf certificates are left out: they are issued for the new addresses at the next start.
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Attachments } from "@triarch/backup";
import { utf8, utf8Text } from "@triarch/base";
import { parseEncryptionConfiguration, type EncryptionConfiguration } from "@triarch/encryption";
import { caNames, type DirectoryOf, type Runtime } from "@triarch/data-dir";
import { isList, settingList, settingNames, settingTable, type Settings } from "@triarch/host-plan";
import { OperationError } from "@triarch/operation";

export interface BundleManifest {
  readonly formatVersion: 1;
  readonly clusterId: string;
  /** The server's incarnation number, which a restore exceeds. Absent for the first one, and in bundles of 0.2.0. */
  readonly incarnation?: number | undefined;
  /** File settings hold names of attachments. */
  readonly settings: Settings;
  /** Absent in the bundle of a server. */
  readonly local?: {
    readonly masters: number;
    readonly workers: number;
    readonly runtime: Runtime;
    readonly basePort: number;
  };
}

/** The files of a data directory from which all other credentials derive. */
export const rootCredentials = [...caNames.flatMap((name) => [`pki/${name}.crt`, `pki/${name}.key`]), "pki/sa.key"];
const fileSettings = settingNames.filter((name) => settingTable[name].type.startsWith("file"));
const machineSettings = ["name", "bind-address", "advertise-address", "resolv-conf", "zone", "allow-faults"];

/** Reads the credentials and the configuration that do not depend on this machine. */
export async function collectAttachments({ kind, paths, spec }: DirectoryOf<"local" | "server">): Promise<Attachments> {
  const attachments = new Map<string, Uint8Array>();
  for (const name of rootCredentials) {
    if (existsSync(join(paths.root, name))) attachments.set(name, await readFile(join(paths.root, name)));
  }
  const settings = Object.fromEntries(
    Object.entries(spec.settings ?? {}).filter(([name]) => !machineSettings.includes(name)),
  );
  for (const name of fileSettings.filter((candidate) => candidate in settings)) {
    const files = settingList(settings, name);
    for (const [i, file] of files.entries()) attachments.set(`files/${name}-${i}`, await readFile(file));
    settings[name] = files.map((_, i) => `files/${name}-${i}`);
  }
  const local = kind === "local" && {
    local: {
      masters: spec.masters.length,
      workers: spec.workers.length,
      runtime: spec.runtime,
      basePort: spec.balancedPort,
    },
  };
  const incarnation = kind === "server" ? spec.incarnation?.number : undefined;
  const manifest: BundleManifest = { formatVersion: 1, clusterId: spec.clusterId, incarnation, settings, ...local };
  return attachments.set("manifest.json", utf8(JSON.stringify(manifest, undefined, 2)));
}

/** @returns undefined for a snapshot that is not a bundle */
export function readManifest(attachments: Attachments): BundleManifest | undefined {
  if (attachments.size === 0) return undefined;
  const manifest = JSON.parse(utf8Text(attachment(attachments, "manifest.json"))) as BundleManifest;
  const { formatVersion, clusterId, incarnation = 0, settings } = manifest;
  const hasIdentity = /^[\da-f]{6}$/.test(clusterId) && Number.isSafeInteger(incarnation) && incarnation >= 0;
  if (formatVersion === 1 && hasIdentity && settings) return manifest;
  throw new OperationError("unknownFormat", "the bundle's manifest has an unknown format", {
    remedy: "use the version of triarch that saved it; nothing was changed",
  });
}

/** The bundle's settings for the data directory `root`, and the files to put there for them. */
export function bundledSettings(attachments: Attachments, root: string) {
  const settings = { ...readManifest(attachments)?.settings };
  const files = new Map<string, Uint8Array | string>();
  for (const name of fileSettings.filter((candidate) => candidate in settings)) {
    const installed = settingList(settings, name).map((bundled, i) => {
      files.set(`pki/${name}-${i}`, attachment(attachments, bundled));
      return join(root, `pki/${name}-${i}`);
    });
    settings[name] = isList(name) ? installed : installed.join();
  }
  return { settings, files };
}

/** The keys for rows that are encrypted at rest: from the flag, else the bundle, else the cluster's settings. */
export async function encryptionConfiguration(
  flag: string | undefined,
  attachments: Attachments,
  settings: Settings = {},
): Promise<EncryptionConfiguration | undefined> {
  const bundled = attachments.get("files/encryption-provider-config-0");
  if (flag === undefined && bundled !== undefined) return parseEncryptionConfiguration(bundled, "the bundle");
  const file = flag ?? settingList(settings, "encryption-provider-config")[0];
  return file === undefined ? undefined : parseEncryptionConfiguration(await readFile(file), file);
}

function attachment(attachments: Attachments, name: string): Uint8Array {
  const content = attachments.get(name);
  if (content === undefined) throw new OperationError("damaged", `the bundle lacks ${JSON.stringify(name)}`);
  return content;
}
