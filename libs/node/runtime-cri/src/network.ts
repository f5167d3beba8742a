// A CRI runtime runs the CNI plugins itself, so the node's network is a configuration file in the runtime's directory.
import { existsSync } from "node:fs";
import { mkdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "@triarch/base";
import {
  builtInList,
  builtInListFile,
  linkWithAddress,
  listLinks,
  loadNetworkList,
  missingPluginProblem,
  podMtu,
  publishBuiltInList,
} from "@triarch/cni";
import { hostNames } from "@triarch/machine";
import { Connection } from "./api/connection.ts";
import { cri } from "./api/methods.ts";
import { isCrio, readCrioConfig } from "./crio-config.ts";
import { readRuntimeFacts } from "./runtime-facts.ts";

export interface NetworkOptions {
  /** Holds the address reservations; one per node. */
  readonly stateDir: string;
  /** A third-party CNI configuration, which replaces the built-in network. The runtime must read this directory. */
  readonly cniConfDir?: string | undefined;
  /** The pods' MTU follows the interface with this address. */
  readonly nodeIp?: string | undefined;
}

const pollMs = 50;
const pollsMax = 200;
/** The node's status waits for these calls. */
const statusTimeoutMs = 5_000;

/** Resolves when the runtime can attach pods. @param confDir where the runtime reads its configuration */
export async function configureNetwork(
  connection: Connection,
  options: NetworkOptions,
  { confDir, podCidr }: { readonly confDir: string; readonly podCidr: string },
): Promise<void> {
  if (options.cniConfDir === undefined) await writeBuiltInNetwork(options, confDir, podCidr);
  else await yieldToProvider(connection, { wantedDir: options.cniConfDir, confDir, podCidr });
  for (let poll = 1; ; poll += 1) {
    const problem = await unloadedNetwork(connection, confDir);
    if (problem === undefined) return;
    if (poll === pollsMax) throw new Error(problem);
    await delay(pollMs);
  }
}

/**
 * Prepares the runtime for a third-party network. The kubelet calls the result before each status of its node.
 * @returns a function that says why the runtime cannot attach pods
 */
export function providerNetworkCheck(
  endpoint: string,
  wantedDir: string,
): (podCidr: string | undefined) => Promise<string | undefined> {
  let isPrepared = false;
  return async (podCidr) => {
    const connection = new Connection(endpoint, statusTimeoutMs);
    try {
      const { cniConfDir: confDir } = await readRuntimeFacts(connection);
      if (!isPrepared) await yieldToProvider(connection, { wantedDir, confDir, podCidr });
      const problem = (await unloadedNetwork(connection, confDir)) ?? (await missingPlugin(connection, confDir));
      isPrepared = problem === undefined && podCidr !== undefined;
      return problem;
    } catch (error) {
      isPrepared = false;
      return messageOf(error);
    } finally {
      connection.close();
    }
  };
}

/** Where a runtime searches CNI plugins. Undefined if it does not say, or does not respond. */
export async function criPluginDirs(endpoint: string): Promise<readonly string[] | undefined> {
  const connection = new Connection(endpoint, statusTimeoutMs);
  try {
    return await pluginDirsOf(connection);
  } catch {
    return undefined;
  } finally {
    connection.close();
  }
}

/** A runtime with a configuration template writes its network only once it has the pod CIDR. */
async function yieldToProvider(
  connection: Connection,
  { wantedDir, confDir, podCidr }: { wantedDir: string; confDir: string; podCidr: string | undefined },
): Promise<void> {
  if (resolve(wantedDir) !== resolve(confDir))
    throw new Error(`--cni-conf-dir is ${wantedDir}, but the runtime reads ${confDir}; change one of them`);
  await removeBuiltInNetwork(confDir);
  if (podCidr !== undefined) await connection.call(cri.updateRuntimeConfig, { config: { network: { podCidr } } });
}

async function unloadedNetwork(connection: Connection, confDir: string): Promise<string | undefined> {
  const { status } = await connection.call(cri.status, {});
  const network = status?.conditions.find(({ type }) => type === "NetworkReady");
  return network?.status === false
    ? `the runtime has loaded no network from ${confDir}: ${network.message}`
    : undefined;
}

/** containerd reports a network as ready without looking for its plugins. It reads more formats than we do. */
async function missingPlugin(connection: Connection, confDir: string): Promise<string | undefined> {
  const [pluginDirs, list] = await Promise.all([
    pluginDirsOf(connection),
    loadNetworkList(confDir).catch(() => undefined),
  ]);
  if (pluginDirs === undefined || list === undefined) return undefined;
  const missing = missingPluginProblem(
    pluginDirs,
    list.plugins.map(({ type }) => type),
  );
  return missing && `${missing}; install it there, or change containerd's bin_dir or CRI-O's plugin_dirs`;
}

async function pluginDirsOf(connection: Connection): Promise<readonly string[] | undefined> {
  const { info } = await connection.call(cri.status, { verbose: true });
  if (isCrio(info)) return (await readCrioConfig(connection.socketPath)).pluginDirs;
  const config = JSON.parse(info["cniconfig"] ?? "null") as { readonly PluginDirs?: readonly string[] | null } | null;
  return config?.PluginDirs ?? undefined;
}

/**
 * @param stateDir if given, only the file of the node with this directory is removed. It is kept there, so that the pods
 *   of the node's next start get the chained plugins that it lists.
 */
export async function removeBuiltInNetwork(confDir: string, stateDir?: string): Promise<void> {
  const file = join(confDir, builtInListFile);
  const content = await readFile(file, "utf8").catch(() => "");
  if (stateDir !== undefined) {
    if (!content.includes(JSON.stringify(addressesDir(stateDir)))) return;
    await mkdir(stateDir, { recursive: true });
    await moveFile(file, join(stateDir, builtInListFile));
  }
  await rm(file, { force: true });
}

/** @returns a function that writes the built-in network if its file has changed since the last call */
export function builtInListKeeper(options: NetworkOptions): (confDir: string, podCidr: string) => Promise<void> {
  let kept: string | undefined;
  return async (confDir, podCidr) => {
    const read = async (): Promise<string> =>
      podCidr + (await readFile(join(confDir, builtInListFile), "utf8").catch(() => ""));
    if ((await read()) === kept) return;
    await writeBuiltInNetwork(options, confDir, podCidr);
    kept = await read();
  };
}

async function writeBuiltInNetwork(
  { stateDir, nodeIp }: NetworkOptions,
  confDir: string,
  podCidr: string,
): Promise<void> {
  const list = builtInList({
    podCidrs: podCidr.split(","),
    bridgeName: hostNames.podBridge,
    dataDir: addressesDir(stateDir),
    mtu: podMtu(linkWithAddress(await listLinks(), nodeIp)),
    hasHostPorts: true,
  });
  const [kept, file] = [join(stateDir, builtInListFile), join(confDir, builtInListFile)];
  if (existsSync(kept) && !existsSync(file)) {
    await mkdir(confDir, { recursive: true });
    await moveFile(kept, file);
  }
  await publishBuiltInList(confDir, list);
}

/** The two may be on different file systems. */
async function moveFile(from: string, to: string): Promise<void> {
  await writeFile(`${to}.new`, await readFile(from), { flush: true });
  await rename(`${to}.new`, to);
  await rm(from);
}

function addressesDir(stateDir: string): string {
  return join(stateDir, "addresses");
}
