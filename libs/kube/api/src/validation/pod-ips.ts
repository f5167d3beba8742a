// Validates the IPs of the pod and of its host in a pod's status.
import { invalid, looseIpFamily, type PodStatus } from "@triarch/apimachinery";
import type { Errors } from "./basics.ts";
import { checkIp } from "./stored-addresses.ts";

export function checkStatusIps(errors: Errors, status: PodStatus, before: PodStatus): void {
  checkIps(
    errors,
    "status.podIPs",
    ipsOf(status.podIPs),
    [before.podIP ?? "", ...ipsOf(before.podIPs)].filter(Boolean),
  );
  const hostIps = ipsOf(status.hostIPs);
  const [first] = hostIps;
  if (first !== undefined && first !== (status.hostIP ?? "")) {
    errors.push(invalid("status.hostIPs[0].ip", first, "must be equal to `hostIP`"));
  }
  checkIps(errors, "status.hostIPs", hostIps, ipsOf(before.hostIPs));
}

function ipsOf(entries: readonly { readonly ip?: string }[] = []): readonly string[] {
  return entries.map(({ ip = "" }) => ip);
}

/** Allows at most one IP per family. */
function checkIps(errors: Errors, path: string, ips: readonly string[], known: readonly string[]): void {
  ips.forEach((ip, i) => checkIp(errors, `${path}[${i}]`, ip, known));
  if (ips.length < 2) return;
  const families = ips.map(looseIpFamily);
  const wrong = families.indexOf(undefined);
  if (wrong >= 0) {
    const detail = `failed to check for dual stack with error:invalid IP[${wrong}]: ${ips[wrong] ?? ""}`;
    errors.push({ type: "InternalError", field: path, detail });
  }
  if (wrong < 0 && ips.length === 2 && families[0] !== families[1]) return;
  const shown = ips.map((ip) => ({ IP: ip }));
  errors.push(invalid(path, shown, "may specify no more than one IP for each IP family"));
}
