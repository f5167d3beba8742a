// Turns an operator's input into valid shared settings, and gives their files to the servers.
import type { ClusterConnection } from "@triarch/access";
import { callPeer, requireSafeKeyChange, type FilesMessage } from "@triarch/host";
import {
  digestOf,
  isDigest,
  localVirtualIpError,
  parseSettings,
  sharedFileBytesMax,
  SharedFiles,
  validateSharedSettings,
} from "@triarch/host-files";
import {
  isFileSetting,
  isList,
  setting,
  settingList,
  settingTable,
  shareableNames,
  type RolloutStatus,
  type SettingName,
  type SharedSettings,
} from "@triarch/host-plan";
import { bytesText, messageOf, OperationError, usageError } from "@triarch/operation";
import type { Platform } from "@triarch/platform";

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
  throw usageError(`${key} is not a setting`, "`triarch config get --all` lists the shared settings");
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
    settings[name] = isList(name) ? values : values.join();
  }
  return { settings: Object.fromEntries(Object.entries(settings).filter(([, value]) => value.length > 0)), files };
}

async function digestsOf(
  platform: Platform,
  name: SettingName,
  given: unknown,
  files: Map<string, Uint8Array>,
): Promise<string[]> {
  if (Array.isArray(given) && !isList(name)) throw usageError(`${name} must be a single value`);
  const digests: string[] = [];
  for (const path of [given].flat().filter((value) => value !== "")) {
    if (typeof path !== "string") throw usageError(`${name} must be the path of a file`);
    const content = isDigest(path) ? undefined : await readSettingFile(platform, name, path);
    if (content !== undefined) files.set(digestOf(content), content);
    digests.push(content === undefined ? path : digestOf(content));
  }
  return digests;
}

async function readSettingFile(platform: Platform, name: SettingName, path: string): Promise<Uint8Array> {
  const content = await platform.files.readFile(path).catch((cause: unknown) => {
    throw new OperationError("unreadable", `${name}: cannot read ${path}: ${messageOf(cause)}`, {
      remedy: "nothing was changed",
      cause,
    });
  });
  if (content.length <= sharedFileBytesMax) return content;
  throw usageError(`${name}: ${path} is larger than ${bytesText(sharedFileBytesMax)}`, "nothing was changed");
}

/** The servers validate again, so the keys are compared here only if both files can be read. */
export async function validateProposal(
  cluster: ClusterConnection,
  { settings, files }: Proposal,
  { settled, target }: RolloutStatus,
): Promise<void> {
  if (cluster.directory?.kind === "local" && settings["virtual-ip"] !== undefined) throw localVirtualIpError();
  validateSharedSettings(settings, settled);
  const digestIn = (values: SharedSettings): string => setting(values, "encryption-provider-config");
  const read = async (digest: string) =>
    digest === "" ? undefined : (files.get(digest) ?? (await fetchSharedFile(cluster, digest)));
  const isKnown = async (values: SharedSettings) =>
    digestIn(values) === "" || (await read(digestIn(values))) !== undefined;
  for (const from of [settled, target].filter((values) => digestIn(values) !== digestIn(settings))) {
    const canCompare = (await isKnown(from)) && (await isKnown(settings));
    await requireSafeKeyChange({ from: canCompare ? from : settings, to: settings }, { read });
  }
}

async function fetchSharedFile(cluster: ClusterConnection, digest: string): Promise<Uint8Array | undefined> {
  if (cluster.directory?.kind === "local") {
    const inUse = await cluster.readEncryptionFile().catch(() => undefined);
    return inUse !== undefined && digestOf(inUse) === digest
      ? inUse
      : new SharedFiles(cluster.directory.paths.pki, { platform: cluster.platform }).read(digest);
  }
  const tls = await cluster.adminTls();
  const requests = cluster.servers.map(({ apiUrl }) =>
    callPeer<FilesMessage>(apiUrl, tls, "files", { digest }, undefined, { platform: cluster.platform }),
  );
  return Promise.any(requests).then(
    ({ content = "" }) => Buffer.from(content, "base64"),
    () => undefined,
  );
}

/** A server that is down fetches the file from another one later. @throws OperationError if none has taken it */
export async function uploadSharedFile(
  { platform, directory, servers, adminTls }: ClusterConnection,
  content: Uint8Array,
): Promise<void> {
  if (directory?.kind === "local") {
    await new SharedFiles(directory.paths.pki, { platform }).write(content);
    return;
  }
  const [tls, body] = [await adminTls(), { content: Buffer.from(content).toString("base64") }];
  const results = await Promise.allSettled(
    servers.map(({ apiUrl }) => callPeer(apiUrl, tls, "files", body, 10_000, { platform })),
  );
  const failures = results.flatMap((result) => (result.status === "rejected" ? [messageOf(result.reason)] : []));
  if (failures.length < servers.length) return;
  throw new OperationError("unavailable", `no server took the file: ${failures.join("; ")}`, {
    remedy: "see `triarch status`; nothing was changed",
  });
}
