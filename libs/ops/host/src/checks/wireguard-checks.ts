// What a host needs for `--pod-routing wireguard`.
import { release } from "node:os";
import { managesNetwork, mayBeBehindNat, usesWireGuard, type HostOutline } from "@triarch/host-files";
import { typedSettings } from "@triarch/plans";
import { hostNames, installCommand, networkReader, wireGuardPackage } from "@triarch/machine";
import { usageError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { check, type Check } from "./check.ts";
import { hasModule, isOwnAddress, modulesRemedy } from "./kernel-features.ts";

/** It may load the module. */
export async function checkWireGuard(platform: Platform, host: HostOutline): Promise<readonly Check[]> {
  const { address, settings } = host;
  if (!usesWireGuard(settings) && mayBeBehindNat(settings)) {
    const problem = "--private-address and --behind-router need pod-routing wireguard";
    return [check("pod-routing", false, problem, "use that routing, or run this host without those flags")];
  }
  if (!usesWireGuard(settings) || !managesNetwork(host)) return [];
  const { privateAddress, wireguardPort } = typedSettings(settings);
  const hasDevice = (await networkReader(platform).links()).some(({ ifname }) => ifname === hostNames.wireGuard);
  const checks = [
    check(
      "module wireguard",
      hasDevice || (await hasModule(platform, "wireguard")),
      "the kernel module wireguard is missing, which pod-routing wireguard needs",
      `${modulesRemedy(release())}; Linux has it from version 5.6`,
    ),
    check(
      wireGuardPackage.name,
      await wireGuardPackage.present(),
      `not installed: ${wireGuardPackage.name}`,
      await installCommand([wireGuardPackage]),
    ),
    check(
      `port ${wireguardPort}/udp`,
      hasDevice || !(await isUdpPortBound(platform, wireguardPort)),
      `UDP port ${wireguardPort} is in use, perhaps by another WireGuard interface`,
      "choose another one with `triarch config set wireguard-port PORT`",
    ),
  ];
  if (privateAddress !== undefined) {
    const problem = `--private-address ${privateAddress} is not an address of this host`;
    checks.push(check("--private-address", await isOwnAddress(platform, privateAddress), problem, "correct it"));
  } else if (!mayBeBehindNat(settings)) {
    const remedy = "if NAT forwards it here, also pass the address of the interface as --private-address, and --zone";
    const isOwn = await isOwnAddress(platform, address);
    checks.push(check("address in the tunnel", isOwn, `${address} is not an address of this host`, remedy));
  }
  return checks;
}

/** For a change of the settings. @throws OperationError "usage" with the first failure */
export async function requireWireGuard(platform: Platform, host: HostOutline): Promise<void> {
  const failed = (await checkWireGuard(platform, host)).find(({ result }) => result === "failed");
  if (failed !== undefined) throw usageError(failed.detail, failed.remedy);
}

async function isUdpPortBound(platform: Platform, port: number): Promise<boolean> {
  const tables = ["udp", "udp6"].map((name) => platform.files.readFile(`/proc/net/${name}`, "utf8").catch(() => ""));
  const hexPort = port.toString(16).toUpperCase().padStart(4, "0");
  return new RegExp(`^ *\\d+: [\\dA-F]+:${hexPort} `, "m").test((await Promise.all(tables)).join("\n"));
}
