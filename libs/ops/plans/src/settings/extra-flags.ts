// The extra flags of components. A host stores one list: the cluster's flags, followed by its own. A component takes
// the last flag of each name, so the host's own win, also under an earlier release. The host's own flags are whatever
// the list has beyond the shared settings that it applied last.

import { settingList, type SettingName, type Settings } from "@triarch/apimachinery";
export const programsWithExtraFlags = ["kubelet", "scheduler", "controller-manager"] as const;
const extraFlagSettings: readonly SettingName[] = programsWithExtraFlags.map((program) => `${program}-arg` as const);

export function isExtraFlagSetting(name: SettingName): boolean {
  return extraFlagSettings.includes(name);
}

/** The value in effect for each flag name. Leading dashes are optional. */
export function flagsByName(flags: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    flags.map((flag) => {
      const [name = "", ...value] = flag.replace(/^-*/, "").split("=");
      return [name, value.join("=")];
    }),
  );
}

/** The settings that a host was started with, with the cluster's flags before each list of extra flags among them. */
export function withClusterFlags(given: Settings, shared: Settings = {}): Settings {
  const names = extraFlagSettings.filter((name) => name in given);
  const merged = names.map((name) => [name, [...settingList(shared, name), ...settingList(given, name)]] as const);
  return { ...given, ...Object.fromEntries(merged) };
}

/** A host's list after the cluster's has changed. */
export function extraFlagsAfter(
  name: SettingName,
  stored: Settings,
  shared: { readonly from: Settings; readonly to: Settings },
): readonly string[] {
  const own = [...settingList(stored, name)];
  for (const flag of settingList(shared.from, name)) {
    if (own.includes(flag)) own.splice(own.indexOf(flag), 1);
  }
  return [...settingList(shared.to, name), ...own];
}

/** The lists in which a host lacks a flag of the cluster, or gives it another value. */
export function overriddenFlagSettings(inEffect: Settings, shared: Settings): readonly SettingName[] {
  return extraFlagSettings.filter((name) => {
    const actual = flagsByName(settingList(inEffect, name));
    return [...flagsByName(settingList(shared, name))].some(([flag, value]) => actual.get(flag) !== value);
  });
}
