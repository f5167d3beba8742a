// The flags that are also settings of triarch. The table of settings declares them, and has their defaults.
import { Option, type Command } from "commander";
import { settingsOfComponent, settingTable, type Settings } from "@triarch/apimachinery";
import { durationOrZeroFlag } from "./resources/resource-flags.ts";

/** Adds those that the command has not declared with a parser of its own. */
export function addSettingFlags(command: Command): Command {
  for (const name of settingsOfComponent("kubelet")) {
    if (command.options.some((option) => option.name() === name)) continue;
    const { type, description, choices, default: fallback } = settingTable[name];
    const help = fallback === undefined ? description : `${description} (default: ${fallback})`;
    const option = new Option(`--${name} <${type}>`, help);
    if (choices !== undefined) option.choices(choices);
    if (type === "duration") option.argParser(requireDuration);
    command.addOption(option);
  }
  return command;
}

/** For `typedSettings`. */
export function settingsOfFlags(flags: object): Settings {
  const values = new Map<string, string | undefined>(Object.entries(flags));
  return Object.fromEntries(
    settingsOfComponent("kubelet").map((name) => [name, values.get(new Option(`--${name}`).attributeName())]),
  );
}

function requireDuration(value: string): string {
  durationOrZeroFlag(value);
  return value;
}
