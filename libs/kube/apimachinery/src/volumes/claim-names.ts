// The file in a kubelet's data directory that names the claim of each local-path volume. Only messages depend on it.
import type { PersistentVolume } from "../generated/types.generated.ts";
import type { JsonValue } from "../json.ts";
import { isObject } from "../meta/mutable.ts";

export const claimNamesFile = "local-path-claims.json";

export function claimNamesText(volumes: readonly PersistentVolume[]): string {
  const entries = volumes.flatMap(({ metadata, spec }) =>
    spec?.claimRef === undefined
      ? []
      : [[metadata?.name ?? "", `${spec.claimRef.namespace}/${spec.claimRef.name}`] as const],
  );
  return JSON.stringify({ formatVersion: 1, claims: Object.fromEntries(entries) });
}

/** @returns `namespace/name` by the volume's name; empty if the file is unusable */
export function parseClaimNames(text: string): ReadonlyMap<string, string> {
  try {
    const { formatVersion, claims } = JSON.parse(text) as { formatVersion?: unknown; claims?: JsonValue };
    const entries = formatVersion === 1 && isObject(claims) ? Object.entries(claims) : [];
    return new Map(entries.flatMap(([volume, claim]) => (typeof claim === "string" ? [[volume, claim]] : [])));
  } catch {
    return new Map();
  }
}
