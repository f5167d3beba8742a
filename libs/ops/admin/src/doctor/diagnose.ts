// Checks a host before it joins, or diagnoses one that has.
import { openAdminAccess } from "@triarch/cluster-api";
import {
  advisory,
  check,
  checkAccidentalMove,
  checkDiskLatency,
  checkNodeFailover,
  checkPodPaths,
  checkPorts,
  checkProxy,
  checkSurroundings,
  checkSystem,
  checkVolumeSupport,
  isProxy,
  outlineOf,
  probePods,
  withDetectedRuntime,
  type Check,
  type ProbeResults,
} from "@triarch/host";
import {
  certificateStates,
  hasWorker,
  managesNetwork,
  requireDataDirectory,
  topologyOf,
  type HostOutline,
  type SupervisedDirectory,
  startCommands,
} from "@triarch/host-files";
import type { HostRole, Settings } from "@triarch/plans";
import type { Platform, WithPlatform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor";
import { checkBackups } from "./backup-checks.ts";
import { listReachable, type Reachable } from "./reachable.ts";
import { checkNat, checkServers, probeInbound } from "./server-checks.ts";

/** What a host that has not joined yet is to become. Without a role: a server with a worker. */
export interface IntendedHost {
  readonly role: HostRole | undefined;
  readonly settings: Settings;
}

export interface Diagnosis {
  readonly checks: readonly Check[];
  /** Only of a server or an agent that runs. */
  readonly reachable?: Reachable | undefined;
}

export async function diagnoseHost(
  dataDir: string,
  intended: IntendedHost,
  { platform }: WithPlatform,
): Promise<readonly Check[]> {
  return (await examineHost(dataDir, intended, { platform })).checks;
}

export async function examineHost(
  dataDir: string,
  intended: IntendedHost,
  { platform }: WithPlatform,
): Promise<Diagnosis> {
  const directory = await requireDataDirectory(dataDir, ["local", "server", "agent", "empty"], { platform });
  return directory.kind === "empty"
    ? { checks: await checkNewHost(platform, intended, directory.paths.root) }
    : checkInstalled(platform, directory);
}

async function checkNewHost(platform: Platform, intended: IntendedHost, root: string): Promise<readonly Check[]> {
  const settings = await withDetectedRuntime(
    { worker: String(intended.role === undefined), ...intended.settings },
    { platform },
  );
  const outline = await outlineOf({ role: intended.role ?? "server", settings }, { platform });
  const identity: Check = { name: "name and address", result: "ok", detail: `${outline.name}, ${outline.address}` };
  return [
    identity,
    ...(await checkPorts(outline, { platform })),
    ...(await checkMachine(platform, outline, { root, isNew: true })),
    ...(await checkNodeFailover(platform, outline)),
  ];
}

async function checkMachine(
  platform: Platform,
  host: HostOutline,
  { root, isNew, probed = {} }: { readonly root: string; readonly isNew: boolean; readonly probed?: ProbeResults },
): Promise<readonly Check[]> {
  const disk = host.role === "server" ? [await checkDiskLatency(root, { platform })] : [];
  return [
    ...(await checkSystem(host, root, { platform })),
    ...disk,
    ...(await checkVolumeSupport(platform, host)),
    ...(await checkSurroundings(host, { platform, isNew, probed })),
  ];
}

async function checkInstalled(platform: Platform, directory: SupervisedDirectory): Promise<Diagnosis> {
  const topology = topologyOf(directory);
  const { root } = directory.paths;
  const processes = await new SupervisorClient(directory.paths, { platform }).status();
  const unusable = (await certificateStates(topology, platform.clock.nowMs(), { platform })).filter(
    ({ state }) => state !== "valid" && state !== "due",
  );
  const checks = [
    advisory(
      check(
        "supervisor",
        processes !== undefined,
        "not running",
        `start it with \`triarch ${startCommands[directory.kind]}\``,
      ),
    ),
    ...(processes ?? []).map(({ name, state, logFile }) =>
      check(name, state === "running", `its state is ${state}`, `see ${logFile}`),
    ),
    check(
      "certificates",
      unusable.length === 0,
      unusable.map(({ name, state }) => `${name} is ${state}`).join(", "),
      "run `triarch certs rotate`",
    ),
  ];
  // A warning, because a proxy that has just started fails them too.
  for (const proxy of processes?.filter(isProxy) ?? [])
    checks.push(...(await checkProxy(platform, directory.paths, proxy)).map(advisory));
  if (directory.kind === "local") {
    const settings = { ...topology.settings, runtime: topology.runtime };
    const host = { role: "agent", name: "local", address: "127.0.0.1", settings } as const;
    checks.push(...(await checkSystem(host, root, { platform })), ...(await checkVolumeSupport(platform, host)));
    return { checks };
  }
  const ports = processes === undefined ? await checkPorts(directory.spec, { platform }) : [];
  if (directory.kind === "server" && processes !== undefined)
    checks.push(...(await checkBackups(platform, () => openAdminAccess(root, { platform }))));
  const { spec } = directory;
  const runsPods = processes !== undefined && hasWorker(spec) && managesNetwork(spec);
  const [servers, nat, inbound, podPaths] = await Promise.all([
    checkServers(platform, directory),
    checkNat(platform, directory),
    processes && probeInbound(platform, directory),
    runsPods ? probePods(platform, spec) : {},
  ]);
  checks.push(
    ...ports,
    ...checkAccidentalMove(spec, platform),
    ...(await checkMachine(platform, spec, { root, isNew: false, probed: { ...podPaths, inbound: inbound?.ports } })),
    ...(await checkNodeFailover(platform, spec, processes)),
    ...checkPodPaths(podPaths),
    ...(inbound === undefined ? [] : [inbound.check]),
    ...servers,
    ...nat,
  );
  return { checks, reachable: processes && (await listReachable(platform, directory, processes, inbound?.ports)) };
}
