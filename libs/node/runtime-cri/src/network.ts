// A CRI runtime runs the CNI plugins itself, so the node's network is a configuration file in the runtime's directory.
import { mkdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { builtInList, linkWithAddress, listLinks, podMtu } from "@triarch/cni";
import type { Connection } from "./api/connection.ts";
import { cri } from "./api/methods.ts";

export interface NetworkOptions {
  /** Holds the address reservations; one per node. */
  readonly stateDir: string;
  /** A third-party CNI configuration, which replaces the built-in network. The runtime must read this directory. */
  readonly cniConfDir?: string | undefined;
  /** The pods' MTU follows the interface with this address. */
  readonly nodeIp?: string | undefined;
}

/** Runtimes use the first file in name order. */
const fileName = "00-triarch.conflist";
const pollMs = 50;
const pollsMax = 200;

/** Resolves when the runtime can attach pods. @param confDir where the runtime reads its configuration */
export async function configureNetwork(
  connection: Connection,
  options: NetworkOptions,
  { confDir, podCidr }: { readonly confDir: string; readonly podCidr: string },
): Promise<void> {
  if (options.cniConfDir === undefined) {
    await writeBuiltInNetwork(options, join(confDir, fileName), podCidr);
  } else {
    if (join(options.cniConfDir, ".") !== join(confDir, ".")) {
      throw new Error(`--cni-conf-dir is ${options.cniConfDir}, but the runtime reads ${confDir}; change one of them`);
    }
    await removeBuiltInNetwork(confDir);
    await connection.call(cri.updateRuntimeConfig, { config: { network: { podCidr } } });
  }
  for (let poll = 1; ; poll += 1) {
    const { status } = await connection.call(cri.status, {});
    const network = status?.conditions.find(({ type }) => type === "NetworkReady");
    if (network?.status !== false) return;
    if (poll === pollsMax) throw new Error(`the runtime has loaded no network from ${confDir}: ${network.message}`);
    await delay(pollMs);
  }
}

/** @param stateDir if given, only the file of the node with this directory is removed */
export async function removeBuiltInNetwork(confDir: string, stateDir?: string): Promise<void> {
  const file = join(confDir, fileName);
  const content = await readFile(file, "utf8").catch(() => "");
  if (stateDir === undefined || content.includes(JSON.stringify(addressesDir(stateDir))))
    await rm(file, { force: true });
}

async function writeBuiltInNetwork({ stateDir, nodeIp }: NetworkOptions, file: string, podCidr: string): Promise<void> {
  const list = builtInList({
    podCidrs: podCidr.split(","),
    bridgeName: "cni0",
    dataDir: addressesDir(stateDir),
    mtu: podMtu(linkWithAddress(await listLinks(), nodeIp)),
    hasHostPorts: true,
  });
  const content = JSON.stringify(list, undefined, 2);
  if ((await readFile(file, "utf8").catch(() => "")) === content) return;
  await mkdir(join(file, ".."), { recursive: true });
  await writeFile(`${file}.new`, content, { flush: true });
  await rename(`${file}.new`, file);
}

function addressesDir(stateDir: string): string {
  return join(stateDir, "addresses");
}
