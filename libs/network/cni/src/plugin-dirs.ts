// The folders that CNI plugins are searched in. A distribution's and a provider's plugins are in different ones.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { cniPluginDirs, findCniPluginDir } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";

/** The folder with the bridge plugin comes first, so that the standard plugins are of one release. */
export function defaultPluginDirs(): readonly string[] {
  return [...new Set([findCniPluginDir({ platform: systemPlatform }), ...cniPluginDirs])];
}

/** @param list folders, separated by commas */
export function parsePluginDirs(list: string): readonly string[] {
  return list.split(",").flatMap((folder) => folder.trim() || []);
}

/** The plugin's file in the first folder that has it. */
export function findPlugin(pluginDirs: readonly string[], type: string): string | undefined {
  return pluginDirs.map((folder) => join(folder, type)).find((file) => existsSync(file));
}

/** Names the first of these plugins that no folder has. */
export function missingPluginProblem(pluginDirs: readonly string[], types: readonly string[]): string | undefined {
  const missing = types.find((type) => findPlugin(pluginDirs, type) === undefined);
  return missing && `the CNI plugin ${missing} is not in ${pluginDirs.join(", ")}`;
}
