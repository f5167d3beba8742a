import {
  isFileSetting,
  isListSetting,
  settingList,
  settingTable,
  shareableNames,
  type SharedSettings,
} from "@triarch/plans";
import { usageError } from "@triarch/reporting";
import { mergeSettings, parseSettings } from "./parse-settings.ts";
import { isDigest } from "./shared-files.ts";

/**
 * Validates the settings of a Cluster object as flags are validated.
 * @param current the settings that the cluster runs with, whose fixed ones must stay
 * @throws OperationError "usage"
 */
export function validateSharedSettings(settings: SharedSettings, current: SharedSettings): void {
  for (const key of Object.keys(settings)) {
    const name = shareableNames.find((known) => known === key);
    if (name === undefined) {
      const cause = Object.hasOwn(settingTable, key) ? "belongs to one host" : "is not a setting";
      throw usageError(`${key} ${cause}`, "`triarch config get --all` lists the shared settings");
    }
    const values = settingList(settings, name);
    if (Array.isArray(settings[name]) !== isListSetting(name))
      throw usageError(`${name} must be ${isListSetting(name) ? "a list" : "a single value"}`);
    if (values.some((value) => value === "")) throw usageError(`${name} is empty`, "remove the key to get the default");
    if (!isFileSetting(name)) parseSettings({ [name]: settings[name] }, { names: [name], prefix: "", folder: "." });
    else if (!values.every(isDigest))
      throw usageError(`${name} must be a digest`, `upload the file with \`triarch config set ${name} FILE\``);
  }
  const cleared = Object.fromEntries(Object.keys(current).map((key) => [key, ""]));
  mergeSettings(current, { ...cleared, ...settings });
}
