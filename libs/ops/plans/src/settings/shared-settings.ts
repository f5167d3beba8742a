// The settings that all hosts share. A host stores its own complete settings, and beside them the shared ones that it
// last applied. Only what has changed between those and the cluster's is applied, so a flag of one host stays in effect.
import { isFileSetting, settingNames, settingTable, type SettingName, type Settings } from "@triarch/apimachinery";
import { isExtraFlagSetting, overriddenFlagSettings } from "./extra-flags.ts";
import type { HostRole } from "./role.ts";

/** As `Settings`, without defaults, and with `sha256:HEX` in place of each file. They never contain a key. */
export type SharedSettings = Settings;

export const shareableNames: readonly SettingName[] = settingNames.filter(
  (name) => settingTable[name].scope === "cluster" || settingTable[name].shareable === true,
);

/** Agents run no control plane, and hold no keys but those of registries. */
export function appliesTo(role: HostRole, name: SettingName): boolean {
  if (role === "server" || name === "private-registry") return true;
  return settingTable[name].scope !== "server" && !isFileSetting(name);
}

/** The shareable settings whose values differ. An absent value equals the default. */
export function differingSettings(left: SharedSettings, right: SharedSettings): readonly SettingName[] {
  const valueOf = (settings: SharedSettings, name: SettingName): string =>
    JSON.stringify([settings[name] ?? settingTable[name].default ?? []].flat());
  return shareableNames.filter((name) => left[name] !== right[name] && valueOf(left, name) !== valueOf(right, name));
}

export function sameSettings(left: SharedSettings, right: SharedSettings): boolean {
  return differingSettings(left, right).length === 0;
}

/**
 * The part of a host's settings that the cluster governs: every cluster setting, and the others that `shared` sets.
 * A host's own extra flags are never part of it, so they do not spread to other hosts.
 */
export function governedSettings(settings: SharedSettings, shared: SharedSettings): SharedSettings {
  const names = shareableNames.filter((name) => settingTable[name].scope === "cluster" || name in shared);
  const entries = names.map((name) => [name, isExtraFlagSetting(name) ? shared[name] : settings[name]] as const);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/** The settings in which a host departs from the shared ones that it has applied. */
export function disagreements(
  role: HostRole,
  inEffect: SharedSettings,
  shared: SharedSettings,
): readonly SettingName[] {
  const differing = differingSettings(governedSettings(inEffect, shared), shared);
  return [...differing, ...overriddenFlagSettings(inEffect, shared)].filter((name) => appliesTo(role, name));
}

/** The settings that a host of this role applies. */
export function settingsFor(role: HostRole, shared: SharedSettings): SharedSettings {
  return Object.fromEntries(
    shareableNames.filter((name) => name in shared && appliesTo(role, name)).map((name) => [name, shared[name]]),
  );
}
