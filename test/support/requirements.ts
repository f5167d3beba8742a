// A test's requirements on the machine. Each function returns `false`, or the reason why the test is skipped.
import { dockerVersion, hasCommand, missingPackages, workerPackages } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { findHelm, findKubectl } from "../../tools/test/client-programs.ts";
import type { HelmVersion } from "../../tools/test/client-programs.ts";
import { top } from "./cluster.ts";

export async function needsContainers(): Promise<string | false> {
  if (process.platform !== "linux") return `containers need Linux, this is ${process.platform}`;
  if (process.getuid?.() !== 0) return "containers need root";
  const missing = (await missingPackages(workerPackages)).map((systemPackage) => systemPackage.name);
  if (missing.length > 0) return `not installed: ${missing.join(", ")}`;
  return (await dockerVersion()) === undefined ? "Docker Engine is not reachable" : false;
}

export async function needsNamespaces(): Promise<string | false> {
  if (process.platform !== "linux" || process.getuid?.() !== 0) return "network namespaces need root on Linux";
  return (await hasCommand("ip", { platform })) && (await hasCommand("iptables", { platform }))
    ? false
    : "not installed: iproute2, iptables";
}

export async function needsKubectl(): Promise<string | false> {
  return (await findKubectl(top)) === undefined ? "there is no kubectl" : false;
}

export function needsHelm(version: HelmVersion): string | false {
  return findHelm(top, version) === undefined ? `there is no helm ${version}` : false;
}

export async function needsEtcdctl(): Promise<string | false> {
  return (await hasCommand("etcdctl", { platform })) ? false : "there is no etcdctl (Debian package etcd-client)";
}

/** The first reason to skip, if any. */
export async function needs(...wanted: readonly Promise<string | false>[]): Promise<string | false> {
  return (await Promise.all(wanted)).find((reason) => reason !== false) ?? false;
}
