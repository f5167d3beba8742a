// The checks before a server accepts a new virtual IP.
import { join } from "node:path";
import type { HostOutline } from "@triarch/host-files";
import { setting, settingNumber, virtualIpUrl } from "@triarch/host-plan";
import { hasCommand } from "@triarch/machine";
import { usageError } from "@triarch/operation";
import { knock } from "@triarch/outbound";
import type { Platform } from "@triarch/platform";
import { probeVirtualIp } from "../peers/virtual-ip-probe.ts";
import { findLink } from "./link.ts";

const probeTimeoutMs = 1_500;

/** Does nothing on an agent, or without a virtual IP. @throws OperationError "usage" */
export async function requireHoldable(platform: Platform, host: HostOutline): Promise<void> {
  const address = setting(host.settings, "virtual-ip");
  if (host.role !== "server" || address === "") return;
  findLink(address, host, platform.os.networkInterfaces());
  if (process.platform !== "linux" || platform.process.getuid?.() !== 0)
    throw usageError("--virtual-ip needs root on Linux", "use sudo, or `triarch proxy` in its place");
  if (!(await hasCommand("ip", { platform })))
    throw usageError("--virtual-ip needs the program ip", "install iproute2");
}

/**
 * Also rejects an address at which a machine outside the cluster responds. One that drops packets is not noticed.
 * @param pki the folder with the cluster's CA, if it has one yet
 * @throws OperationError "usage"
 */
export async function requireUnused(platform: Platform, host: HostOutline, pki: string): Promise<void> {
  await requireHoldable(platform, host);
  const { role, settings } = host;
  const [address, apiUrl] = [setting(settings, "virtual-ip"), virtualIpUrl(settings)];
  if (role !== "server" || apiUrl === undefined) return;
  const result = await knock(platform, { host: address, port: settingNumber(settings, "port") + 1 }, probeTimeoutMs);
  if (result === "silent" || result === "failed") return;
  try {
    const caPem = await platform.files.readFile(join(pki, "ca.crt"), "utf8");
    if ((await probeVirtualIp({ apiUrl, caPem }, {}, { platform })).held === address) return;
  } catch {
    // It is not a server of this cluster.
  }
  throw usageError(`--virtual-ip ${address} is in use`, "choose an unused address in the servers' subnet");
}
