// The checks before a server accepts a new virtual IP.
import { join } from "node:path";
import type { HostOutline } from "@triarch/host-files";
import { typedSettings, virtualIpUrl } from "@triarch/plans";
import { hasCommand, networkReader, tryCommand } from "@triarch/machine";
import { usageError } from "@triarch/reporting";
import { knock } from "@triarch/net";
import type { Platform } from "@triarch/platform";
import { probeVirtualIp } from "../peers/virtual-ip-probe.ts";
import { findLink } from "./link.ts";

const probeTimeoutMs = 1_500;

/** Does nothing on an agent, or without a virtual IP. @throws OperationError "usage" */
export async function requireHoldable(platform: Platform, host: HostOutline): Promise<void> {
  const address = typedSettings(host.settings).virtualIp;
  if (host.role !== "server" || address === undefined) return;
  findLink(address, host, platform.os.networkInterfaces());
  if (process.platform !== "linux" || platform.process.getuid?.() !== 0)
    throw usageError("--virtual-ip needs root on Linux", "use sudo, or `triarch proxy` in its place");
  if (!(await hasCommand("ip", { platform })))
    throw usageError("--virtual-ip needs the program ip", "install iproute2");
}

/**
 * Also rejects an address at which a machine outside the cluster responds, to TCP or to ARP or NDP.
 * @param pki the folder with the cluster's CA, if it has one yet
 * @throws OperationError "usage"
 */
export async function requireUnused(platform: Platform, host: HostOutline, pki: string): Promise<void> {
  await requireHoldable(platform, host);
  const { role, settings } = host;
  const [address, apiUrl] = [typedSettings(settings).virtualIp, virtualIpUrl(settings)];
  if (role !== "server" || address === undefined || apiUrl === undefined) return;
  const { device } = findLink(address, host, platform.os.networkInterfaces());
  // Without an entry, the knock makes the kernel resolve the address, and a firewall that drops TCP lets that through.
  await tryCommand("ip", ["neighbor", "flush", "to", address, "dev", device], { platform });
  const result = await knock(platform, { host: address, port: typedSettings(settings).port + 1 }, probeTimeoutMs);
  const neighbours = await networkReader(platform)
    .neighbours(device, "reachable", "to", address)
    .catch(() => []);
  const mac = neighbours[0]?.lladdr;
  if ((result === "silent" || result === "failed") && mac === undefined) return;
  try {
    const caPem = await platform.files.readFile(join(pki, "ca.crt"), "utf8");
    if ((await probeVirtualIp({ apiUrl, caPem }, {}, { platform })).held === address) return;
  } catch {
    // It is not a server of this cluster.
  }
  throw usageError(
    `--virtual-ip ${address} is in use${mac === undefined ? "" : ` by ${mac}`}`,
    "choose an unused address in the servers' subnet",
  );
}
