// `triarch config get|set|edit`.
import { once } from "node:events";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { openCluster, type ClusterConnection, type ClusterTarget } from "@triarch/cluster-api";
import { changeSettings, readSharedSettings, sharedSettingName, type SettingChanges } from "@triarch/admin";
import { parseYaml, readUserFile } from "@triarch/config-file";
import {
  isExtraFlagSetting,
  isListSetting,
  settingList,
  settingTable,
  shareableNames,
  type SettingName,
  type SharedSettings,
} from "@triarch/plans";
import { messageOf, OperationError, printable, printableJson, renderTable, usageError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { printableYaml } from "../output/printable-yaml.ts";
import { terminalProgress } from "../output/progress.ts";

interface GetOptions extends ClusterTarget {
  readonly all?: boolean;
  readonly output?: "json";
}

interface SetOptions extends ClusterTarget {
  readonly wait: boolean;
}

const editHeader = `# The settings that all hosts share; \`triarch config get --all\` lists them. Delete a line to get the default.
# To change a file, replace its digest with a path on this machine.
`;

export async function configGetCommand(
  platform: Platform,
  key: string | undefined,
  options: GetOptions,
  signal: AbortSignal,
): Promise<number> {
  const only = key === undefined ? undefined : sharedSettingName(key);
  const settings = await readSharedSettings(await openCluster(options, { platform }), signal);
  const valueOf = (name: SettingName) =>
    settings[name] ?? settingTable[name].default ?? (isListSetting(name) ? [] : "");
  const names = only === undefined ? shareableNames.filter((name) => options.all === true || name in settings) : [only];
  if (options.output === "json")
    platform.console.log(printableJson(Object.fromEntries(names.map((name) => [name, valueOf(name)]))));
  else if (only !== undefined) platform.console.log([valueOf(only)].flat().map(printable).join("\n"));
  else if (names.length === 0) platform.console.log("Every setting has its default; --all lists them.");
  else {
    const rows = names.map((name) => [
      name,
      settingList(settings, name).join(" ") || "-",
      settingTable[name].default ?? "-",
      settingTable[name].description,
    ]);
    platform.console.log(renderTable(["NAME", "VALUE", "DEFAULT", "DESCRIPTION"], rows));
  }
  return 0;
}

export async function configSetCommand(
  platform: Platform,
  key: string,
  values: readonly string[],
  options: SetOptions,
  signal: AbortSignal,
): Promise<number> {
  const changes = changesInArguments(key, values);
  return apply(await openCluster(options, { platform }), changes, options, signal);
}

/** `NAME VALUE...` for one setting, or `NAME=VALUE...` for several, where a list repeats its name. */
export function changesInArguments(first: string, rest: readonly string[]): SettingChanges {
  const pairs = first.includes("=") ? [first, ...rest] : rest.map((value) => `${first}=${value}`);
  if (pairs.length === 0) throw usageError(`${sharedSettingName(first)} needs a value`, 'pass "" to reset it');
  const changes: { [Name in SettingName]?: string | readonly string[] } = {};
  for (const pair of pairs) {
    const offset = pair.indexOf("=");
    if (offset < 0) throw usageError(`${pair} is not NAME=VALUE`, "repeat the name for each value of a list");
    const name = sharedSettingName(pair.slice(0, offset));
    const value = pair.slice(offset + 1);
    changes[name] = name in changes ? [...settingList(changes, name), value] : value;
  }
  return changes;
}

/** The edited text is deleted only when the change has succeeded. */
export async function configEditCommand(platform: Platform, options: SetOptions, signal: AbortSignal): Promise<number> {
  const settings = await readSharedSettings(await openCluster(options, { platform }), signal);
  const folder = await platform.files.mkdtemp(join(platform.os.tmpdir(), "triarch-config-"));
  const file = join(folder, "settings.yaml");
  await platform.files.writeFile(
    file,
    editHeader + (Object.keys(settings).length === 0 ? "" : `${printableYaml(settings)}\n`),
  );
  try {
    await runEditor(platform, file);
    const changes = changesIn(await readUserFile(file, { platform }), settings);
    await apply(await openCluster(options, { platform }), changes, options, signal);
  } catch (error) {
    platform.console.error(printable(`Your text is kept in ${file}.`));
    throw error;
  }
  await platform.files.rm(folder, { recursive: true });
  return 0;
}

async function apply(
  cluster: ClusterConnection,
  changes: SettingChanges,
  { wait }: SetOptions,
  signal: AbortSignal,
): Promise<number> {
  const { changed } = await changeSettings(cluster, changes, {
    wait,
    signal,
    progress: terminalProgress(cluster.platform),
  });
  if (changed.length === 0) cluster.platform.console.log("No setting has changed.");
  else if (wait)
    cluster.platform.console.log(`Changed ${changed.join(", ")} on every server. Agents follow by themselves.`);
  else
    cluster.platform.console.log(
      `Requested a change of ${changed.join(", ")}; \`kubectl get cluster\` shows its progress.`,
    );
  if (changed.some(isExtraFlagSetting))
    cluster.platform.console.log(
      "A host's own flag of the same name stays in effect; `triarch status` names such hosts.",
    );
  return 0;
}

/** The variable may hold arguments, so a shell reads it. */
async function runEditor(platform: Platform, file: string): Promise<void> {
  const editor = platform.process.env["EDITOR"] || "vi";
  const [exitCode] = (await once(
    platform.programs.spawn("sh", ["-c", `${editor} "$1"`, "sh", file], { stdio: "inherit" }),
    "exit",
  )) as [number | null];
  if (exitCode !== 0)
    throw new OperationError("notConfirmed", `the editor ${editor} failed`, {
      remedy: "check $EDITOR; nothing was changed",
    });
}

/** Only what was edited, so that another administrator's change to another setting stays. */
function changesIn(text: Uint8Array, shown: SharedSettings): SettingChanges {
  let edited: unknown;
  try {
    edited = parseYaml(text, "the text", { scalarsAsTyped: true, keepNulls: true }) ?? {};
  } catch (error) {
    throw usageError(messageOf(error), "nothing was changed");
  }
  if (typeof edited !== "object" || Array.isArray(edited))
    throw usageError("the text must be a mapping of names to values", "nothing was changed");
  const [before, after] = [new Map(Object.entries(shown)), new Map<string, unknown>(Object.entries(edited ?? {}))];
  const names = [...new Set([...before.keys(), ...after.keys()])];
  return Object.fromEntries(
    names
      .filter((name) => !isDeepStrictEqual(before.get(name), after.get(name)))
      .map((name) => [name, after.get(name) ?? ""]),
  );
}
