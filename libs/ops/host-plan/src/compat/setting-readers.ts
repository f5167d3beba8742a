// Released readers of single settings. `typedSettings` replaces them.
import { setting, type SettingName, type Settings } from "../settings/settings.ts";

/** A boolean setting. */
export function isEnabled(settings: Settings, name: SettingName): boolean {
  return setting(settings, name) === "true";
}

/** A port or a count; 0 if it has neither a value nor a default. */
export function settingNumber(settings: Settings, name: SettingName): number {
  return Number(setting(settings, name));
}
