// Turns the cluster's settings into this host's: fetches their files, validates the result, and puts it on trial.
import {
  digestOf,
  isAddressSetting,
  isPackedRegistryFile,
  mergeSettings,
  parseReceivers,
  type SharedFiles,
} from "@triarch/host-files";
import {
  appliesTo,
  differingSettings,
  extraFlagsAfter,
  isExtraFlagSetting,
  isFileSetting,
  isListSetting,
  settingList,
  type DesiredHost,
  type HostSettings,
  type SettingName,
  type Settings,
  type SettingsTarget,
  type SharedSettings,
} from "@triarch/plans";
import { hasFailed, OperationError, usageError } from "@triarch/reporting";

export interface SettingsSource {
  readonly files: SharedFiles;
  readonly fetchFile: ((digest: string) => Promise<Uint8Array>) | undefined;
  readonly validateFlags: (settings: Settings) => Promise<void>;
  readonly validateVirtualIp: (settings: Settings) => Promise<void>;
  readonly validateWireGuard?: (settings: Settings) => Promise<void>;
}

/** @returns the settings on trial, or the unchanged ones with the reason. @throws OperationError "unavailable" */
export async function settingsAfter(
  desired: DesiredHost,
  target: SettingsTarget,
  source: SettingsSource,
): Promise<HostSettings> {
  const { values, shared = {} } = desired.settings;
  const inEffect = await source.files.shared(values);
  const changed = differingSettings(shared, target.values).filter(
    (name) =>
      appliesTo(desired.role, name) &&
      (isExtraFlagSetting(name) || differingSettings(inEffect, target.values).includes(name)),
  );
  if (changed.length === 0) return { values, shared: target.values };
  try {
    await source.files.keepCopies();
    const given: Record<string, string | readonly string[]> = {};
    for (const name of changed) given[name] = await localValue(name, desired.settings, target.values, source);
    const next = mergeSettings(values, given);
    await source.validateFlags(next);
    if (changed.includes("virtual-ip") && next["virtual-ip"] !== undefined) await source.validateVirtualIp(next);
    if (changed.includes("pod-routing")) await source.validateWireGuard?.(next);
    if (changed.includes("encryption-provider-config")) {
      const { requireNewKmsPlugins, requireSafeKeyChange } = await import("./key-change.ts");
      await requireSafeKeyChange({ from: inEffect, to: target.values }, source.files);
      await requireNewKmsPlugins({ from: inEffect, to: target.values }, source.files);
    }
    const trial = { host: desired.name, generation: target.generation, previous: { values, shared } };
    return { values: next, shared: target.values, trial };
  } catch (error) {
    if (!hasFailed(error, "usage") && !hasFailed(error, "notFound")) throw error;
    const reason = [error.message, error.remedy ?? []].flat().join("; ");
    return { values, shared, failure: { generation: target.generation, values: target.values, reason } };
  }
}

/** A server's failure rolls the change back. Agents follow later, so theirs must be reported. */
export function settingsProblems(
  { role, settings }: DesiredHost,
  target: SettingsTarget | undefined,
): readonly string[] {
  const { failure } = settings;
  if (role !== "agent" || failure === undefined || target === undefined) return [];
  if (differingSettings(failure.values, target.values).length > 0) return [];
  return [`cannot apply the cluster's settings, and tries again when you restart it: ${failure.reason}`];
}

type FileSource = Pick<SettingsSource, "files" | "fetchFile">;

/** The settings of a server that is about to join. Even fixed ones may change, because it gets a new store. */
export async function adoptedSettings(
  { settings }: DesiredHost,
  { names, values }: { readonly names: readonly SettingName[]; readonly values: SharedSettings },
  source: FileSource,
): Promise<HostSettings> {
  await source.files.keepCopies();
  const given: Record<string, string | readonly string[]> = {};
  const flagLists = differingSettings(settings.shared ?? {}, values).filter(isExtraFlagSetting);
  for (const name of [...names, ...flagLists]) given[name] = await localValue(name, settings, values, source);
  return { values: mergeSettings(undefined, { ...settings.values, ...given }), shared: values };
}

/** An empty value resets the setting. */
async function localValue(
  name: SettingName,
  current: HostSettings,
  shared: SharedSettings,
  { files, fetchFile }: FileSource,
) {
  if (isExtraFlagSetting(name))
    return extraFlagsAfter(name, current.values, { from: current.shared ?? {}, to: shared });
  if (!isFileSetting(name)) return shared[name] ?? "";
  const paths: string[] = [];
  for (const digest of settingList(shared, name)) {
    const content = (await files.read(digest)) ?? (await fetchFile?.(digest));
    if (content === undefined || digestOf(content) !== digest)
      throw new OperationError("notFound", `no server has the file of ${name}`);
    if (name === "private-registry" && !(await isPackedRegistryFile(content)))
      throw usageError(`${name} names another kind of file`, `run \`triarch config set ${name} FILE\``);
    if (isAddressSetting(name)) parseReceivers(name, content);
    paths.push(await files.write(content));
  }
  return isListSetting(name) ? paths : paths.join();
}
