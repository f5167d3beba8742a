// What becomes of one key of the old configuration. Only a setting carries the key's value, so no text can have a secret.
import { isListSetting, type SettingName, settingNames, type Settings } from "@triarch/plans";

/** `key` is the name in the old configuration. */
export type Outcome =
  | { readonly kind: "setting"; readonly key: string; readonly name: SettingName; readonly value: string }
  /** Its purpose is served in another way. */
  | { readonly kind: "note"; readonly key: string; readonly reason: string }
  /** `restriction` names the flag if it denies something, so that the restore must not ignore it. */
  | { readonly kind: "noEquivalent"; readonly key: string; readonly reason: string; readonly restriction?: string };

export type SettingOutcome = Extract<Outcome, { kind: "setting" }>;

export const set = (key: string, name: SettingName, value: string): Outcome => ({ kind: "setting", key, name, value });
export const note = (key: string, reason: string): Outcome => ({ kind: "note", key, reason });
export const noEquivalent = (key: string, reason: string): Outcome => ({ kind: "noEquivalent", key, reason });
export const unenforceable = (key: string, restriction: string, reason: string): Outcome => ({
  kind: "noEquivalent",
  key,
  reason: `${reason}. The restore stops until it is removed, or you pass \`--drop-restriction ${restriction}\``,
  restriction,
});

/** A list has each value once, in order. Any other setting has its last value. The keys are in the reference's order. */
export function settingsOf(outcomes: readonly Outcome[]): Settings {
  const given = outcomes.filter((outcome) => outcome.kind === "setting").filter(({ value }) => value !== "");
  const byName = Map.groupBy(given, ({ name }) => name);
  return Object.fromEntries(
    settingNames.flatMap((name) => {
      const values = (byName.get(name) ?? []).map(({ value }) => value);
      // The last of several equal flags decides, so it keeps its place.
      const distinct = values.filter((value, index) => values.lastIndexOf(value) === index);
      return values.length === 0 ? [] : [[name, isListSetting(name) ? distinct : values.at(-1)]];
    }),
  );
}

/** The items of values that may each be a comma-separated list. */
export function itemsOf(values: readonly string[]): string[] {
  return values.flatMap((value) => value.split(",").map((item) => item.trim())).filter(Boolean);
}

/** An unknown key for a message. Without the space after its colon, a secret becomes part of the key. */
export function shownKey(key: string): string {
  const [name = ""] = /^[\w.-]{0,64}/.exec(key) ?? [];
  return name === key ? key : `${name}...`;
}
