// Turns an operator's input into valid shared settings.
import { utf8 } from "@triarch/base";
import type { ClusterConnection } from "@triarch/cluster-api";
import { requireSafeKeyChange } from "@triarch/host";
import {
  digestOf,
  isAddressSetting,
  isDigest,
  looksLikeUrl,
  packReceivers,
  packRegistryFile,
  parseSettings,
  requireValidFlags,
  readSettingFile,
  validateSharedSettings,
} from "@triarch/host-files";
import {
  isFileSetting,
  isListSetting,
  setting,
  settingList,
  settingTable,
  shareableNames,
  type RolloutStatus,
  type SettingName,
  type SharedSettings,
} from "@triarch/plans";
import { usageError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { deploymentOf } from "../deployment/deployment.ts";

/** New values by name. An empty one resets the setting. A file is a path on this machine, or a digest. */
export type SettingChanges = Readonly<Record<string, unknown>>;

export interface Proposal {
  readonly settings: SharedSettings;
  /** The content of the new files, by digest. */
  readonly files: ReadonlyMap<string, Uint8Array>;
}

/** @throws OperationError "usage" */
export function sharedSettingName(key: string): SettingName {
  const name = shareableNames.find((known) => known === key);
  if (name !== undefined) return name;
  if (Object.hasOwn(settingTable, key))
    throw usageError(`${key} belongs to one host`, `restart that host with --${key}`);
  throw usageError(
    `${key} is not a setting`,
    "`triarch config get --all` lists the shared settings; a component's flag is a value of kubelet-arg, scheduler-arg or controller-manager-arg",
  );
}

/** Changes nothing. @throws OperationError "usage", "unreadable" */
export async function propose(platform: Platform, base: SharedSettings, changes: SettingChanges): Promise<Proposal> {
  const settings: Record<string, string | readonly string[]> = { ...base };
  const files = new Map<string, Uint8Array>();
  for (const [key, given] of Object.entries(changes)) {
    const name = sharedSettingName(key);
    const values = isFileSetting(name)
      ? await digestsOf(platform, name, given, files)
      : settingList(parseSettings({ [name]: given }, { names: [name], prefix: "", folder: "." }), name);
    settings[name] = isListSetting(name) ? values : values.join();
  }
  return { settings: Object.fromEntries(Object.entries(settings).filter(([, value]) => value.length > 0)), files };
}

async function digestsOf(
  platform: Platform,
  name: SettingName,
  given: unknown,
  files: Map<string, Uint8Array>,
): Promise<string[]> {
  const values = [given].flat();
  if (isAddressSetting(name) && values.some((value) => typeof value === "string" && looksLikeUrl(value))) {
    const content = packReceivers(name, utf8(values.join("\n")));
    files.set(digestOf(content), content);
    return [digestOf(content)];
  }
  if (Array.isArray(given) && !isListSetting(name)) throw usageError(`${name} must be a single value`);
  const digests: string[] = [];
  for (const path of values.filter((value) => value !== "")) {
    if (typeof path !== "string") throw usageError(`${name} must be the path of a file`);
    const content = isDigest(path) ? undefined : await contentOf(platform, name, path);
    if (content !== undefined) files.set(digestOf(content), content);
    digests.push(content === undefined ? path : digestOf(content));
  }
  return digests;
}

async function contentOf(platform: Platform, name: SettingName, path: string): Promise<Uint8Array> {
  const content = await readSettingFile(platform, name, path);
  if (isAddressSetting(name)) return packReceivers(name, content);
  return name === "private-registry" ? packRegistryFile(platform, path, content) : content;
}

/** The servers validate again, so the keys are compared here only if both files can be read. */
export async function validateProposal(
  cluster: ClusterConnection,
  { settings, files }: Proposal,
  { settled, target }: RolloutStatus,
): Promise<void> {
  const deployment = deploymentOf(cluster);
  deployment.requireSupported(settings);
  validateSharedSettings(settings, settled);
  await requireValidFlags(settings, { previous: settled, platform: cluster.platform });
  const digestIn = (values: SharedSettings): string => setting(values, "encryption-provider-config");
  const read = async (digest: string) =>
    digest === "" ? undefined : (files.get(digest) ?? (await deployment.fetchSharedFile(digest)));
  const isKnown = async (values: SharedSettings) =>
    digestIn(values) === "" || (await read(digestIn(values))) !== undefined;
  for (const from of [settled, target].filter((values) => digestIn(values) !== digestIn(settings))) {
    const canCompare = (await isKnown(from)) && (await isKnown(settings));
    await requireSafeKeyChange({ from: canCompare ? from : settings, to: settings }, { read });
  }
}
