import type { Command } from "commander";
import { isListSetting, settingsOf, settingTable, type SettingName, type SettingType } from "@triarch/plans";

const placeholders: { readonly [Type in SettingType]?: string } = {
  count: "n",
  string: "value",
  strings: "value",
  names: "name",
  pairs: "key=value",
  plugins: "name,...",
  files: "file",
};

/** Adds a flag for each setting of the command. Commander gets no defaults, because stored values take precedence. */
export function addSettingFlags(command: Command, kind: Parameters<typeof settingsOf>[0]): Command {
  for (const name of settingsOf(kind)) {
    const { description, default: fallback } = settingTable[name];
    if (isListSetting(name)) command.option(flagSyntax(name), `${description} (repeatable)`, collect);
    else
      command.option(flagSyntax(name), fallback === undefined ? description : `${description} (default: ${fallback})`);
  }
  return command;
}

/** For example `--port <port>`. */
export function flagSyntax(name: SettingName): string {
  const { type, choices } = settingTable[name];
  return type === "boolean" ? `--${name} [boolean]` : `--${name} <${choices?.join("|") ?? placeholders[type] ?? type}>`;
}

/** Parser of a repeatable flag. */
export function collect(value: string, previous: readonly string[] = []): readonly string[] {
  return [...previous, value];
}
