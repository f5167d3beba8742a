// CNI network configuration lists: the built-in one, and those that third-party providers install.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { decodeText, ignoreMissing } from "@triarch/base";
import { hostNames } from "@triarch/machine";
import { cniVersion } from "./cni-plugin.ts";

export interface PluginConfig {
  readonly type: string;
  readonly capabilities?: Readonly<Record<string, boolean>>;
  readonly [field: string]: unknown;
}

export interface NetworkList {
  readonly cniVersion: string;
  readonly name: string;
  readonly disableCheck?: boolean;
  readonly plugins: readonly PluginConfig[];
}

/** Runtimes use the first file in name order. */
export const builtInListFile = hostNames.cniList;

export const builtInNetworkName = "triarch";

/** A bridge with host-local addresses, followed by portmap if the pod has host ports. */
export function builtInList(options: {
  readonly podCidrs: readonly string[];
  readonly bridgeName: string;
  readonly dataDir: string;
  readonly mtu: number | undefined;
  readonly hasHostPorts: boolean;
}): NetworkList {
  const bridge = {
    type: "bridge",
    bridge: options.bridgeName,
    isDefaultGateway: true,
    // kube-proxy masquerades egress. The plugin would also masquerade traffic to pods of other nodes.
    ipMasq: false,
    hairpinMode: true,
    mtu: options.mtu,
    ipam: { type: "host-local", ranges: options.podCidrs.map((subnet) => [{ subnet }]), dataDir: options.dataDir },
  };
  const portmap = { type: "portmap", snat: true, capabilities: { portMappings: true } };
  return { cniVersion, name: builtInNetworkName, plugins: options.hasHostPorts ? [bridge, portmap] : [bridge] };
}

/** Loads a provider's configuration: the first `.conflist`, `.conf` or `.json` file of a directory, in name order. */
export async function loadNetworkList(confDir: string): Promise<NetworkList> {
  const entries = (await readdir(confDir).catch(ignoreMissing)) ?? [];
  const name = entries.sort().find((entry) => /\.(conflist|conf|json)$/.test(entry) && entry !== builtInListFile);
  if (name === undefined) throw new Error(`no CNI configuration in ${confDir}: install a network provider`);
  const file = join(confDir, name);
  return parseListFile(file, await readFile(file));
}

/** @throws Error that names the file */
export function parseListFile(file: string, content: Uint8Array): NetworkList {
  try {
    return parseNetworkList(decodeText(content));
  } catch (error) {
    throw new Error(`invalid CNI configuration ${file}: ${(error as Error).message}; correct or delete it`, {
      cause: error,
    });
  }
}

function parseNetworkList(text: string): NetworkList {
  const config = (JSON.parse(text) ?? {}) as Record<string, unknown>;
  const { name, cniVersion, disableCheck, plugins = [config] } = config;
  if (typeof name !== "string" || typeof cniVersion !== "string") throw new Error("name and cniVersion are required");
  if (/^0\.[12]\./.test(cniVersion)) throw new Error("cniVersion must be 0.3.0 or later");
  if (!Array.isArray(plugins) || plugins.length === 0 || !plugins.every(isPlugin)) {
    throw new Error("each plugin needs a type that is a file name in the plugin directory");
  }
  return { name, cniVersion, plugins, disableCheck: disableCheck === true };
}

function isPlugin(value: unknown): value is PluginConfig {
  const type = (value as { type?: unknown } | null)?.type;
  return typeof type === "string" && /^\w[\w.-]*$/.test(type);
}

/** The input of one plugin: its configuration, plus the runtime values for the capabilities that it declares. */
export function pluginInput(list: NetworkList, plugin: PluginConfig, values: Record<string, unknown>): PluginConfig {
  const { capabilities = {}, ...config } = plugin;
  const runtimeConfig = Object.fromEntries(Object.entries(values).filter(([name]) => capabilities[name] === true));
  return { ...config, name: list.name, cniVersion: list.cniVersion, runtimeConfig };
}
