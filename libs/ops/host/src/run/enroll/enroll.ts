// Turns a command's options into a data directory that is ready to run: a new cluster, a join, or a restart.
// Everything that can be checked is checked before the cluster or the directory changes.
import { basename, join } from "node:path";
import type { JoinRequest, JoinResponse } from "@triarch/cluster-api";
import {
  asFirstServer,
  hasNeverStarted,
  hasWorker,
  hostPaths,
  isDnsName,
  mayBeBehindNat,
  mergeSettings,
  requireDataDirectory,
  requireFiles,
  requireValidFlags,
  SharedFiles,
  newClusterSettings,
  newHostDefaults,
  withPackedRegistryFile,
  writeHostSpec,
  type HostOutline,
  type HostPaths,
  type HostSpec,
} from "@triarch/host-files";
import {
  isListSetting,
  settingList,
  settingNames,
  settingTable,
  typedSettings,
  withClusterFlags,
  type Settings,
} from "@triarch/plans";
import { OperationError, usageError } from "@triarch/reporting";
import { writePrivateFile } from "@triarch/pki";
import type { Platform, WithPlatform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor";
import { requireAdvertisedServer } from "../../join/advertised-servers.ts";
import { callServer, contactTimeoutMs, discoverCa, whenAvailable } from "../../join/join-client.ts";
import { requirePassed } from "../../checks/check.ts";
import { checkPorts, checkSystem, detectAddress, isOwnAddress } from "../../checks/checks.ts";
import { checkSurroundings } from "../../checks/environment-checks.ts";
import { withDetectedRuntime } from "../../checks/cri-checks.ts";
import { enterSite, newRouterAgentAddress, requireProvenAddress } from "../../join/join-site.ts";
import { leaveSite } from "../../network/site-rules.ts";
import { parsePlaces } from "../../join/server-places.ts";
import { requireServed } from "../../virtual-ip/link.ts";
import { requireHoldable, requireUnused } from "../../virtual-ip/validate.ts";
import { givenAddress, joiningAddress, movedBehindRouter, nextHistory, withoutAddress } from "./host-address.ts";
import type { HostOptions } from "../../installed/host-options.ts";
import { InstalledHost } from "../../installed/installed-host.ts";
import { registerAgain } from "./register-again.ts";
import { prepareRejoin } from "./rejoin.ts";
import type { HostContext } from "../run-host.ts";

/** @throws OperationError that names the cause and the remedy */
export async function enrollHost(
  options: HostOptions,
  context: HostContext,
  { platform }: WithPlatform,
): Promise<InstalledHost> {
  const directory = await requireDataDirectory(options.dataDir, [options.role, "empty"], { platform });
  const paths = hostPaths(options.dataDir);
  if (directory.kind !== "empty")
    return reopen(new InstalledHost(paths, directory.spec, { joinUrl: options.joinUrl, platform }), options, context);
  if (options.role === "server" && typedSettings(options.settings).behindRouter)
    throw usageError("--behind-router is for agents", "every host must be able to connect to a server");
  const settings = await withDetectedRuntime(options.settings, { platform });
  if (options.joinUrl !== undefined)
    return joinCluster(platform, paths, options.joinUrl, { ...options, settings }, context);
  if (!options.clusterInit) {
    const first = options.role === "server" ? "--cluster-init on the first server, or " : "";
    throw usageError(`there is no ${options.role} in ${paths.root} yet`, `pass ${first}--join URL --token TOKEN`);
  }
  if (typedSettings(settings).standby)
    throw usageError("the first server must vote, so it cannot be a standby", "pass --standby to a server that joins");
  const founding = mergeSettings(undefined, { ...newClusterSettings, ...settings });
  const outline = await outlineOf({ ...options, settings: founding }, { platform });
  await requireValidFlags(outline.settings, { machine: { hasWorker: hasWorker(outline) }, platform });
  await preflight(platform, outline, paths, context);
  await requireUnused(platform, outline, paths.pki);
  const clusterId = platform.random.bytes(3).toString("hex");
  const spec = asFirstServer({ formatVersion: 1, ...outline, clusterId, defaults: newHostDefaults }, clusterId, "new");
  await writeHostSpec(paths, spec, { platform });
  const host = new InstalledHost(paths, spec, { platform });
  const packed = await withPackedRegistryFile(platform, spec.settings, paths.pki);
  if (packed !== spec.settings) await host.update({ settings: packed });
  return host;
}

/** The name and address of a new host, given or detected. */
export async function outlineOf(
  { role, settings }: Pick<HostOptions, "role" | "settings">,
  { platform }: WithPlatform,
): Promise<HostOutline> {
  const name = nameOf(platform, settings);
  return { role, name, address: givenAddress(settings) ?? (await detectAddress(platform)), settings };
}

function nameOf(platform: Platform, settings: Settings): string {
  const name = typedSettings(settings).name ?? platform.os.hostname().toLowerCase();
  if (!isDnsName(name)) throw usageError(`the host name "${name}" is not a valid node name`, "pass --name");
  return name;
}

async function preflight(
  platform: Platform,
  outline: HostOutline,
  paths: HostPaths,
  { logger }: HostContext,
  /** The file settings that a join is about to store. */
  received: Settings = {},
): Promise<void> {
  await requireFiles(outline.settings, { platform });
  const checks = [
    ...(await checkPorts(outline, { platform })),
    ...(await checkSystem(outline, paths.root, { platform })),
  ];
  requirePassed(checks);
  if (!platform.files.existsSync(paths.spec))
    checks.push(
      ...(await checkSurroundings(
        { ...outline, settings: { ...received, ...outline.settings } },
        { platform, isNew: true },
      )),
    );
  for (const { name, result, detail, remedy } of checks)
    if (result === "warning") logger.warn({ check: name, remedy }, `${detail}; ${remedy}`);
}

async function joinCluster(
  platform: Platform,
  paths: HostPaths,
  apiUrl: string,
  options: HostOptions,
  context: HostContext,
): Promise<InstalledHost> {
  const token = await options.readToken();
  if (token === undefined)
    throw usageError(
      "--join needs --token",
      `create one on a server with \`triarch token create --role ${options.role}\``,
    );
  const [role, name] = [options.role, nameOf(platform, options.settings)];
  const patience = { ...context, timeoutMs: contactTimeoutMs };
  const server = {
    apiUrl,
    caPem: await whenAvailable(platform, patience, () => discoverCa(apiUrl, token.caPin, { platform, isJoin: true })),
  };
  const { behindRouter } = typedSettings(options.settings);
  const address =
    givenAddress(options.settings) ??
    (behindRouter ? newRouterAgentAddress(platform) : await joiningAddress(platform, apiUrl));
  const secret = platform.random.bytes(32).toString("hex");
  const apiNames = typedSettings(options.settings).tlsSan;
  const request: JoinRequest = {
    role,
    name,
    address,
    apiNames,
    secret,
    version: platform.version,
    keyringVersion: 1,
    token: token.bootstrap.token,
  };
  const response = await whenAvailable(platform, patience, () =>
    callServer<JoinResponse>(server, "join", { body: request, platform }),
  );
  try {
    const own = Object.entries(options.settings).filter(([key]) =>
      settingNames.some((known) => known === key && settingTable[known].scope !== "cluster"),
    );
    const settings = mergeSettings({ ...response.settings, ...Object.fromEntries(own) }, options.settings);
    await requireValidFlags(settings, {
      machine: { hasWorker: hasWorker({ role, name, address, settings }) },
      platform,
    });
    const received =
      "private-registry" in response.files ? { "private-registry": join(paths.pki, "private-registry") } : {};
    const outline = { role, name, address, settings };
    await preflight(platform, outline, paths, context, received);
    const serverPlaces = response.serverPlaces && parsePlaces(response.serverPlaces);
    await enterSite(platform, outline, serverPlaces ?? []);
    await requireAdvertisedServer(platform, response.servers, { joinUrl: apiUrl, signal: context.signal });
    await requireProvenAddress(platform, outline, { ...response, caPem: server.caPem }, context.logger);
    await requireHoldable(platform, outline);
    await requireSameKeys(platform, options.settings, response);
    const { clusterId, servers, incarnation } = response;
    const spec: HostSpec = {
      formatVersion: 1,
      role,
      name,
      address,
      clusterId,
      settings,
      defaults: newHostDefaults,
      servers,
      serverPlaces,
      incarnation,
      joining: true,
      staysLearner: typedSettings(settings).standby || undefined,
    };
    await writeHostSpec(paths, spec, { platform });
    const host = new InstalledHost(paths, spec, { joinUrl: apiUrl, platform });
    const files = await storeFiles(platform, paths, response);
    // A rollout may be under way. What the cluster changes after this response is then applied like on any other host.
    const shared = await new SharedFiles(paths.pki, { platform }).shared({ ...response.settings, ...files });
    const packed = await withPackedRegistryFile(platform, settings, paths.pki);
    await host.update({ settings: { ...files, ...packed }, sharedSettings: { shared } });
    await writePrivateFile(paths.secret, secret, { platform }); // Last: it marks the files as complete.
    return host;
  } catch (error) {
    await callServer(server, "abort", { body: { name, secret }, platform }).catch(() => undefined); // The reservation also expires.
    if (mayBeBehindNat(options.settings)) await leaveSite(platform, address).catch(() => undefined);
    throw error;
  }
}

/** With other keys, this server could not read the cluster's Secrets, nor the others what it writes. */
async function requireSameKeys(platform: Platform, given: Settings, { files }: JoinResponse): Promise<void> {
  const [own] = settingList(given, "encryption-provider-config");
  if (!own || (await platform.files.readFile(own, "base64")) === files["encryption-provider-config"]?.[0]) return;
  throw usageError(
    `${own} is not the cluster's encryption configuration`,
    "omit --encryption-provider-config: a server that joins receives it; change it with `triarch config set`",
  );
}

/** @returns the settings that name the copied files */
async function storeFiles(platform: Platform, paths: HostPaths, { pki, files }: JoinResponse): Promise<Settings> {
  for (const [name, content] of Object.entries(pki))
    await writePrivateFile(join(paths.pki, basename(name)), content, { platform });
  const settings: Record<string, string | readonly string[]> = {};
  for (const name of settingNames.filter((key) => key in files)) {
    const copies = (files[name] ?? []).map((content, i) => ({
      content,
      file: join(paths.pki, isListSetting(name) ? `${name}-${i}` : name),
    }));
    for (const { file, content } of copies) await writePrivateFile(file, Buffer.from(content, "base64"), { platform });
    settings[name] = isListSetting(name) ? copies.map(({ file }) => file) : join(paths.pki, name);
  }
  return settings;
}

async function reopen(host: InstalledHost, options: HostOptions, context: HostContext): Promise<InstalledHost> {
  const { paths } = host;
  const spec = movedBehindRouter(host.platform, host.spec, options.settings);
  if (spec.joining === true && !host.platform.files.existsSync(paths.secret)) {
    throw new OperationError("unfinished", "a previous join was interrupted before it stored its credentials", {
      remedy: `delete ${paths.root} and join again`,
    });
  }
  const { given, requested, isConfirmed } = await withoutAddress(host.platform, spec, options.settings);
  const settings = mergeSettings(
    { ...spec.settings, name: spec.name },
    withClusterFlags(given, spec.sharedSettings?.shared),
  );
  const machine = { hasWorker: hasWorker({ ...spec, settings }) };
  await requireValidFlags(settings, { previous: spec.settings, machine, platform: host.platform });
  const supervisor = new SupervisorClient(paths, { platform: host.platform });
  if ((await supervisor.status()) !== undefined)
    throw new OperationError("alreadyRunning", `the ${spec.role} in ${paths.root} is already running`, {
      remedy: "stop it first",
    });
  if (await supervisor.hasLeftOvers()) {
    context.logger.warn({}, "stopping the processes that a killed supervisor left running");
    await supervisor.stopLeftOvers();
  }
  // The ports cannot be checked at an address that is gone. The reconciler waits for it, or follows the new one.
  const isMoving =
    requested !== undefined ||
    spec !== host.spec ||
    (spec.addressHistory?.isLocal === true && !(await isOwnAddress(host.platform, spec.address)));
  await (isMoving
    ? requireFiles(settings, { platform: host.platform })
    : preflight(host.platform, { ...spec, settings }, paths, context));
  if (settings["virtual-ip"] !== spec.settings["virtual-ip"])
    await requireUnused(host.platform, { ...spec, settings }, paths.pki);
  if (settings["bind-address"] !== spec.settings["bind-address"]) requireServed({ ...spec, settings });
  const addressHistory = nextHistory(spec.addressHistory, { requested, isConfirmed });
  const isNew =
    spec.store !== undefined &&
    spec.storeState === undefined &&
    hasNeverStarted(paths, [paths.store], { platform: host.platform });
  // An agent tries the cluster's settings again, because the cause of a failure may have been on this machine.
  const retries = spec.role === "agent" && spec.sharedSettings?.failure !== undefined;
  const sharedSettings = retries ? { ...spec.sharedSettings, failure: undefined } : spec.sharedSettings;
  const packed = await withPackedRegistryFile(host.platform, settings, paths.pki);
  const next = {
    ...spec,
    settings: packed,
    sharedSettings,
    addressHistory,
    ...(isNew ? { storeState: "new" as const } : {}),
  };
  if (JSON.stringify(next) !== JSON.stringify(host.spec)) await host.update(next);
  if (options.rejoin) await prepareRejoin(host, options, context);
  else if (typedSettings(settings).standby !== typedSettings(spec.settings).standby)
    context.logger.warn(
      { setting: "standby" },
      "--standby takes effect at the next --rejoin; `triarch member promote` gives a standby a vote",
    );
  if (spec.role === "agent" && options.joinUrl !== undefined) await registerAgain(host, options, context.logger);
  return host;
}
