// Decides at kube-proxy's start whether this host has a WireGuard tunnel, and whether a switch to it or back begins.
import type { HostPlace } from "@triarch/apimachinery";
import { listLinks, ownRoutes, tunnelName, type RoutingMode } from "@triarch/cni";
import type { Component } from "@triarch/client";
import { readChains } from "@triarch/iptables";
import { hostNames, tryCommand } from "@triarch/machine";
import { containsAddress, familyOf } from "@triarch/packet-rules";
import { lastResortRoutes, newPrivateKey, TunnelFiles, type TunnelState } from "@triarch/wireguard";
import type { ProxyFlags } from "../flags.ts";
import { certificateDigestOf, OwnKey } from "./own-key.ts";
import { Tunnel } from "./tunnel.ts";

/** @returns undefined if the setting is off, and the switch back has finished */
export async function openTunnel(flags: ProxyFlags, folder: string, component: Component): Promise<Tunnel | undefined> {
  const files = new TunnelFiles(component.platform, folder);
  const stored = await files.readState();
  if (stored === undefined && !flags.wireguard) return undefined;
  const [address] = flags.nodeIp;
  if (address === undefined) throw new Error("--wireguard needs --node-ip");
  if (stored === "damaged") component.logger.warn({ file: files.stateFile }, "replacing a damaged WireGuard key");
  let state = typeof stored === "object" ? stored : await newState(flags, component, stored === undefined);
  if (!flags.wireguard) {
    const addresses = state.plain === undefined ? [] : state.plain.addresses;
    state = { ...state, plain: { mode: flags.podRouting, addresses } };
  }
  if (JSON.stringify(state) !== JSON.stringify(stored)) await files.writeState(state);
  if (flags.wireguard) await addLastResortRoutes(flags, component);
  const { site, privateAddress, directPorts } = flags;
  const place: HostPlace = { address, site, privateAddress, directPorts };
  return new Tunnel({ flags, component, place, key: new OwnKey({ flags, component, files, place }, state) });
}

/** @param isFirst the host has had no key, so it may have had another routing until now */
async function newState(flags: ProxyFlags, component: Component, isFirst: boolean): Promise<TunnelState> {
  const mode = isFirst ? await routingInKernel(flags) : undefined;
  return {
    formatVersion: 1,
    privateKey: newPrivateKey(component.platform.random),
    certificateDigest: await certificateDigestOf({ flags, component }),
    plain: mode && { mode },
  };
}

/** What an earlier process has left. Without any, the host is new or has rebooted, and sends nothing unencrypted. */
async function routingInKernel({ clusterCidr }: ProxyFlags): Promise<RoutingMode | undefined> {
  const [links, routes, chains] = await Promise.all([
    listLinks(),
    ownRoutes("IPv4"),
    readChains("filter", familyOf(clusterCidr[0] ?? "")),
  ]);
  if (!chains.has("TRIARCH-INPUT") || chains.has("TRIARCH-SEALED")) return undefined;
  const held = links.find(({ name }) => name === "lo")?.addresses.map(({ ip }) => ip) ?? [];
  const singleAddresses = [...held, ...routes.map(({ dst }) => dst).filter((dst) => !dst.includes("/"))];
  const hasProbeAddress = singleAddresses.some((ip) => clusterCidr.some((cidr) => containsAddress(cidr, ip)));
  if (hasProbeAddress) return "auto";
  return links.some(({ name }) => name === tunnelName) ? "vxlan" : "direct";
}

/** After a reboot, pods may run before the API responds. Their packets to other pods must not take the default route. */
async function addLastResortRoutes({ clusterCidr }: ProxyFlags, { platform }: Component): Promise<void> {
  const commands = lastResortRoutes(clusterCidr).map(
    ({ dst, metric }) => `route replace unreachable ${dst} proto ${hostNames.routeProtocol} metric ${metric}\n`,
  );
  // The loop of the routes adds them too, and reports a failure.
  await tryCommand("ip", ["-force", "-batch", "-"], { input: commands.join(""), platform });
}
