// Which settings pass on to which program, as their rows say.
import { settingNames, settingTable, type Setting, type SettingDefinitions, type SettingName } from "./settings.ts";

/** A section of the API server's configuration file whose keys come from the table. */
export type ConfigSection = NonNullable<Setting["configKey"]> extends `${infer Section}.${string}` ? Section : never;

type KeyIn<Section extends ConfigSection, Row> = Row extends { readonly configKey: `${Section}.${infer Key}` }
  ? Key
  : never;

/** The rows of a section, by their key in it. */
export type SectionRows<Section extends ConfigSection> = {
  readonly [Name in SettingName as KeyIn<Section, SettingDefinitions[Name]>]: SettingDefinitions[Name];
};

export function sectionKeys(section: ConfigSection): readonly (readonly [key: string, name: SettingName])[] {
  return settingNames.flatMap((name) => {
    const [own, key = ""] = settingTable[name].configKey?.split(".") ?? [];
    return own === section ? [[key, name] as const] : [];
  });
}

export function settingsOfComponent(component: NonNullable<Setting["component"]>): readonly SettingName[] {
  return settingNames.filter((name) => settingTable[name].component === component);
}
