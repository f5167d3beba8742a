// Checks a host before it joins, or diagnoses one that has.
import { join } from "node:path";
import { openAdminAccess } from "@triarch/access/internal";
import {
  advisory,
  check,
  checkAccidentalMove,
  checkDiskLatency,
  checkNodeFailover,
  checkPorts,
  checkProxy,
  checkSurroundings,
  checkSystem,
  discoverCa,
  isProxy,
  outlineOf,
  withDetectedRuntime,
  type Check,
} from "@triarch/host/internal";
import {
  certificateStates,
  isListening,
  requireDataDirectory,
  topologyOf,
  type DirectoryOf,
  type HostOutline,
  type SupervisedDirectory,
  startCommands,
} from "@triarch/host-files/internal";
import type { HostRole, Settings } from "@triarch/host-plan";
import { messageOf, OperationError } from "@triarch/operation";
import { publicKeyPin } from "@triarch/pki/internal";
import type { Platform, WithPlatform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor/internal";
import { checkBackups } from "./backup-checks.ts";

/** What a host that has not joined yet is to become. Without a role: a server with a worker. */
export interface IntendedHost {
  readonly role: HostRole | undefined;
  readonly settings: Settings;
}

export async function diagnoseHost(
  dataDir: string,
  intended: IntendedHost,
  { platform }: WithPlatform,
): Promise<readonly Check[]> {
  const directory = await requireDataDirectory(dataDir, ["local", "server", "agent", "empty"], { platform });
  return directory.kind === "empty"
    ? checkNewHost(platform, intended, directory.paths.root)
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
  { root, isNew }: { readonly root: string; readonly isNew: boolean },
): Promise<readonly Check[]> {
  const disk = host.role === "server" ? [await checkDiskLatency(root, { platform })] : [];
  return [
    ...(await checkSystem(host, root, { platform })),
    ...disk,
    ...(await checkSurroundings(host, { platform, isNew })),
  ];
}

async function checkInstalled(platform: Platform, directory: SupervisedDirectory): Promise<readonly Check[]> {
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
    return [
      ...checks,
      ...(await checkSystem({ role: "agent", name: "local", address: "127.0.0.1", settings }, root, { platform })),
    ];
  }
  const ports = processes === undefined ? await checkPorts(directory.spec, { platform }) : [];
  if (directory.kind === "server" && processes !== undefined)
    checks.push(...(await checkBackups(platform, () => openAdminAccess(root, { platform }))));
  return [
    ...checks,
    ...ports,
    ...checkAccidentalMove(directory.spec, platform),
    ...(await checkMachine(platform, directory.spec, { root, isNew: false })),
    ...(await checkNodeFailover(platform, directory.spec, processes)),
    ...(await checkServers(platform, directory)),
  ];
}

/** Each other server has the same CA, a clock that agrees, and open ports. */
async function checkServers(
  platform: Platform,
  { spec, paths }: DirectoryOf<"server" | "agent">,
): Promise<readonly Check[]> {
  const others = spec.servers.filter(({ name }) => name !== spec.name);
  return Promise.all(
    others.map(async ({ name, apiUrl, etcdUrl, peerUrl }) => {
      try {
        await discoverCa(apiUrl, publicKeyPin(await platform.files.readFile(join(paths.pki, "ca.crt"), "utf8")), {
          platform,
        });
      } catch (error) {
        return check(
          `server ${name}`,
          false,
          messageOf(error),
          (error instanceof OperationError && error.remedy) || "check the pki folder",
        );
      }
      const closed: string[] = [];
      for (const url of spec.role === "server" ? [apiUrl, etcdUrl, peerUrl] : [apiUrl])
        if (!(await isListening(new URL(url), { platform }))) closed.push(url);
      return check(
        `server ${name}`,
        closed.length === 0,
        `cannot connect to ${closed.join(", ")}`,
        "check that server and the firewall",
      );
    }),
  );
}
