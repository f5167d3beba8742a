// Validates `virtual-ip` from the settings alone. Each server also compares it with its interfaces.
import { containsAddress, parseIpRange, parseLoadBalancerPool } from "@triarch/apimachinery";
import { clusterNetworks, typedSettings, type Settings } from "@triarch/plans";
import { usageError, type OperationError } from "@triarch/reporting";
import { SettingError } from "./setting-error.ts";

/** Unspecified, loopback, link-local, multicast and reserved addresses. */
const unusableRanges = ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3", "::/127", "fe80::/10", "ff00::/8"];

/** @throws OperationError "usage" */
export function checkVirtualIp(settings: Settings): void {
  const { virtualIp: address = "", loadBalancerPool = "" } = typedSettings(settings);
  const parsed = parseIpRange(address);
  if (parsed === undefined) return;
  const reject = (cause: string) =>
    new SettingError(
      { names: ["virtual-ip"] },
      `--virtual-ip ${address} ${cause}`,
      "choose an unused address in the servers' subnet",
    );
  const isIn = (ranges: readonly string[]): boolean => ranges.some((cidr) => containsAddress(cidr, address));
  if (isIn(unusableRanges)) throw reject("is not a unicast address that other machines can reach");
  for (const { name, cidrs } of clusterNetworks(settings)) {
    if (isIn(cidrs)) throw reject(`is inside --${name}`);
  }
  for (const { family, first, last } of parseLoadBalancerPool(loadBalancerPool)?.spans ?? []) {
    if (family === parsed.family && first <= parsed.first && parsed.first <= last)
      throw new SettingError(
        { names: ["virtual-ip"] },
        `--virtual-ip ${address} is inside --load-balancer-pool`,
        "leave it out of the ranges; the word virtual-ip in the pool lets Services share it",
      );
  }
}

export function localVirtualIpError(): OperationError {
  return usageError(
    "a local cluster has no virtual IP",
    "its kubeconfig already points at a balancer; --virtual-ip is for `triarch server`",
  );
}
