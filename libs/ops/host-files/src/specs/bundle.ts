// What a bundle carries beside the snapshot: manifest.json, pki/ with the keys and the ledger, and files/ with the
// files that settings name. Leaf certificates are left out: they are issued for the new addresses at the next start.
import { join } from "node:path";
import type { BundleDescription } from "@triarch/backups";
import { authorityNames, settingList, settingNames, settingTable, type Settings } from "@triarch/plans";
import type { ClusterSpec, Runtime } from "./cluster-spec.ts";
import type { HostSpec } from "./host-spec.ts";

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

export const caNames = authorityNames;
/** The files of a data directory from which all other credentials derive. */
export const rootCredentials = [...caNames.flatMap((name) => [`pki/${name}.crt`, `pki/${name}.key`]), "pki/sa.key"];
export const fileSettings = settingNames.filter((name) => settingTable[name].type.startsWith("file"));
/** They belong to one machine, so a bundle neither carries nor restores them. */
export const machineSettings: readonly string[] = settingNames.filter((name) => settingTable[name].ofMachine);

/** The credentials and the configuration that do not depend on this machine. */
export function describeBundle(spec: ClusterSpec | HostSpec, root: string): BundleDescription {
  const files = Object.fromEntries(
    [...rootCredentials, "pki/keyring.json", "pki/ledger.json"].map((name) => [name, join(root, name)]),
  );
  const settings = Object.fromEntries(
    Object.entries(spec.settings ?? {}).filter(([name]) => !machineSettings.includes(name)),
  );
  for (const name of fileSettings.filter((candidate) => candidate in settings)) {
    const paths = settingList(settings, name);
    for (const [i, path] of paths.entries()) files[`files/${name}-${i}`] = path;
    settings[name] = paths.map((_, i) => `files/${name}-${i}`);
  }
  const common = { formatVersion: 1, clusterId: spec.clusterId, settings } as const;
  if ("role" in spec)
    return { files, manifest: { ...common, incarnation: spec.incarnation?.number } satisfies BundleManifest };
  const { masters: servers, workers, runtime, balancedPort: basePort } = spec;
  const local = {
    masters: servers.length,
    workers: workers.filter(({ pool }) => pool === undefined).length,
    runtime,
    basePort,
  };
  return { files, manifest: { ...common, local } satisfies BundleManifest };
}
