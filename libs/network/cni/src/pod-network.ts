// Attaches pods to a CNI network. Plugins run in the current network namespace, which is the node's. Each attachment is
// recorded on disk, so that a restarted kubelet knows the pod's addresses and can undo it with the same configuration.
import { mkdir, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ignoreMissing, messageOf } from "@triarch/base";
import { hostNames } from "@triarch/machine";
import { runCniPlugin, cniVersion, type CniCommand, type CniResult } from "./cni-plugin.ts";
import { linkWithAddress, listLinks, podMtu } from "./links.ts";
import { parseAttachment } from "./migrations.ts";
import { pinNamespace } from "./namespace-identity.ts";
import { builtInList, loadNetworkList, pluginInput, type NetworkList } from "./network-list.ts";
import { defaultPluginDirs, missingPluginProblem, parsePluginDirs } from "./plugin-dirs.ts";
import { publishBuiltInList } from "./published-list.ts";

export interface PodNetworkOptions {
  /** Folders, separated by commas. Default: where distributions and providers install plugins. */
  readonly pluginDir?: string | undefined;
  /** Holds address reservations, results and, in `net.d`, the built-in list; one per node. */
  readonly stateDir: string;
  /** Default `cni0`. */
  readonly bridgeName?: string;
  /** Directory of a third-party configuration, which replaces the built-in network. */
  readonly confDir?: string | undefined;
  /** The pods' MTU follows the interface with this address, unless `mtu` is set. */
  readonly nodeIp?: string | undefined;
  readonly mtu?: number | undefined;
}

export interface PodNetworkRequest {
  readonly containerId: string;
  readonly netns: string;
  readonly podNamespace: string;
  readonly podName: string;
  readonly podUid?: string | undefined;
  readonly annotations?: Readonly<Record<string, string>> | undefined;
  readonly portMappings: readonly {
    readonly hostPort: number;
    readonly containerPort: number;
    readonly protocol: string;
    readonly hostIp?: string;
  }[];
}

interface Placement {
  /** Comma-separated for dual stack. */
  readonly podCidr: string;
  readonly request: PodNetworkRequest;
}

/** The stored record. */
interface Attachment extends Placement {
  readonly list: NetworkList;
  /** Without it, the namespace at the recorded path is neither collected nor entered for DEL. */
  readonly netnsIdentity?: string | undefined;
  readonly result?: CniResult | undefined;
}

const loopback = { cniVersion, name: "loopback", type: "loopback" };

export class PodNetwork {
  readonly #options: PodNetworkOptions;
  readonly #pluginDirs: readonly string[];
  readonly #resultsDir: string;
  #mtu: number | undefined;
  #collected: Promise<unknown> | undefined;

  constructor(options: PodNetworkOptions) {
    this.#options = options;
    this.#pluginDirs = options.pluginDir === undefined ? defaultPluginDirs() : parsePluginDirs(options.pluginDir);
    this.#resultsDir = join(options.stateDir, "results");
    this.#mtu = options.mtu;
  }

  /**
   * Attaches a pod. A failed call is undone before it rejects.
   * @returns the pod's primary address
   * @throws CniError
   */
  async add(podCidrs: string | readonly string[], request: PodNetworkRequest): Promise<string> {
    // A stale attachment that cannot be released must not block new pods; the next `collect` reports it.
    await (this.#collected ??= this.collect().catch(() => undefined));
    const { confDir, nodeIp } = this.#options;
    this.#mtu ??= podMtu(linkWithAddress(await listLinks(), nodeIp));
    const podCidr = [podCidrs].flat().join(",");
    const list = confDir === undefined ? await this.#chainedList({ podCidr, request }) : await loadNetworkList(confDir);
    await using netns = await pinNamespace(request.netns);
    if (netns === undefined) throw new Error(`network namespace ${request.netns} does not exist`);
    const attachment = { podCidr, request, list, netnsIdentity: netns.identity };
    // Recorded first, so that a crash during ADD still leaves what DEL needs.
    await this.#write(attachment);
    try {
      const call = { command: "ADD", containerId: request.containerId, netns: netns.path } as const;
      await runCniPlugin(this.#pluginDirs, loopback, { ...call, interfaceName: "lo" });
      const result = await this.#run("ADD", attachment, request.netns);
      const [address] = addressesOf(result);
      if (address === undefined) throw new Error(`CNI assigned no address to pod ${request.podName}`);
      await this.#write({ ...attachment, result });
      return address;
    } catch (error) {
      await this.remove(request.containerId).catch(() => undefined);
      throw error;
    }
  }

  /** Why the third-party network cannot attach pods yet. The built-in one has no such state. */
  async problem(): Promise<string | undefined> {
    const { confDir } = this.#options;
    if (confDir === undefined) return undefined;
    try {
      const types = [loopback, ...(await loadNetworkList(confDir)).plugins].map(({ type }) => type);
      const missing = missingPluginProblem(this.#pluginDirs, types);
      return missing && `${missing}; install it, or add its folder to --cni-plugin-dir`;
    } catch (error) {
      return messageOf(error);
    }
  }

  /** The primary address of an attached container. */
  async address(containerId: string): Promise<string | undefined> {
    return (await this.addresses(containerId))[0];
  }

  /** All addresses of a container, in the order of the pod CIDRs; empty if it is not attached. */
  async addresses(containerId: string): Promise<string[]> {
    return addressesOf((await this.#read(containerId))?.result);
  }

  /** The ids of all containers with a recorded attachment. */
  async list(): Promise<string[]> {
    const names = (await readdir(this.#resultsDir).catch(ignoreMissing)) ?? [];
    return names.filter((name) => name.endsWith(".json")).map((name) => name.slice(0, -".json".length));
  }

  /** @throws CniError when the attachment is no longer as `add` made it */
  async check(containerId: string): Promise<void> {
    const attachment = await this.#read(containerId);
    if (attachment?.result === undefined) throw new Error(`container ${containerId} is not attached to a network`);
    if (attachment.list.disableCheck === true || attachment.list.cniVersion.startsWith("0.3.")) return;
    await this.#run("CHECK", attachment, attachment.request.netns);
  }

  /** Detaches a container and releases its addresses. Idempotent. */
  async remove(containerId: string): Promise<void> {
    const attachment = await this.#read(containerId);
    if (attachment !== undefined) {
      await using netns = await pinNamespace(attachment.request.netns);
      const verified = netns !== undefined && netns.identity === attachment.netnsIdentity;
      await this.#run("DEL", attachment, verified ? netns.path : "");
    }
    // A crash during a write leaves the temporary file.
    await rm(`${this.#file(containerId)}.new`, { force: true });
    await rm(this.#file(containerId), { force: true });
  }

  /** Releases the attachments whose namespace is gone, as after a reboot or `triarch down`. */
  async collect(): Promise<void> {
    const errors: unknown[] = [];
    for (const containerId of await this.list()) {
      const attachment = await this.#read(containerId);
      await using netns = attachment && (await pinNamespace(attachment.request.netns));
      if (netns !== undefined && netns.identity === (attachment?.netnsIdentity ?? netns.identity)) continue;
      await this.remove(containerId).catch((error: unknown) => errors.push(error));
    }
    if (errors.length > 0) throw new AggregateError(errors, `failed to release pod networks: ${String(errors[0])}`);
  }

  /** The built-in list with the plugins that others have chained to it. A pod without host ports skips portmap. */
  async #chainedList(placement: Placement): Promise<NetworkList> {
    const confDir = join(this.#options.stateDir, "net.d");
    const list = await publishBuiltInList(confDir, this.#builtInList(placement, true));
    if (placement.request.portMappings.length > 0) return list;
    return { ...list, plugins: list.plugins.filter(({ type }) => type !== "portmap") };
  }

  #builtInList({ podCidr, request }: Placement, hasHostPorts = request.portMappings.length > 0): NetworkList {
    return builtInList({
      podCidrs: podCidr.split(","),
      bridgeName: this.#options.bridgeName ?? hostNames.podBridge,
      dataDir: join(this.#options.stateDir, "addresses"),
      mtu: this.#mtu,
      hasHostPorts,
    });
  }

  async #run(command: CniCommand, attachment: Attachment, netns: string): Promise<CniResult | undefined> {
    const { request, list } = attachment;
    const args = {
      K8S_POD_NAMESPACE: request.podNamespace,
      K8S_POD_NAME: request.podName,
      K8S_POD_INFRA_CONTAINER_ID: request.containerId,
      K8S_POD_UID: request.podUid ?? "",
    };
    const call = { command, containerId: request.containerId, netns, interfaceName: "eth0", args };
    let prevResult = attachment.result;
    for (const plugin of command === "DEL" ? list.plugins.toReversed() : list.plugins) {
      const input = { ...pluginInput(list, plugin, capabilityValues(attachment)), prevResult };
      try {
        prevResult = (await runCniPlugin(this.#pluginDirs, input, call)) ?? prevResult;
      } catch (error) {
        // What made ADD fail, such as a missing plugin, makes DEL fail too.
        if (command !== "DEL" || attachment.result !== undefined) throw error;
      }
    }
    return prevResult;
  }

  #file(containerId: string): string {
    return join(this.#resultsDir, `${containerId}.json`);
  }

  async #write(attachment: Attachment): Promise<void> {
    const file = this.#file(attachment.request.containerId);
    await mkdir(this.#resultsDir, { recursive: true });
    await writeFile(`${file}.new`, JSON.stringify(attachment), { flush: true, mode: 0o600 });
    await rename(`${file}.new`, file);
  }

  async #read(containerId: string): Promise<Attachment | undefined> {
    const text = await readFile(this.#file(containerId), "utf8").catch(ignoreMissing);
    return text === undefined
      ? undefined
      : parseAttachment(text, (stored: Omit<Attachment, "list">) => this.#builtInList(stored));
  }
}

function capabilityValues({ podCidr, request }: Attachment): Record<string, unknown> {
  return {
    portMappings: request.portMappings.map(({ hostIp, ...mapping }) => ({ ...mapping, hostIP: hostIp })),
    ipRanges: podCidr === "" ? undefined : podCidr.split(",").map((subnet) => [{ subnet }]),
    "io.kubernetes.cri.pod-annotations": request.annotations,
  };
}

function addressesOf(result: CniResult | undefined): string[] {
  return (result?.ips ?? []).map(({ address }) => address.replace(/\/\d+$/, ""));
}
