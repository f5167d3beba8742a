// The settings of a copy. Pure.
import { settingList, settingNames, settingTable, type Settings } from "@triarch/plans";

export function settingsOfCopy(original: Settings): {
  readonly settings: Settings;
  readonly leftOut: readonly string[];
} {
  const given = settingNames.filter((name) => name in original);
  const copied = given.filter((name) => settingTable[name].inCopy);
  return {
    settings: Object.fromEntries(copied.map((name) => [name, original[name]])),
    leftOut: given
      .filter((name) => !copied.includes(name))
      .map((name) => `the setting ${name} (${settingList(original, name).join(", ")})`),
  };
}
