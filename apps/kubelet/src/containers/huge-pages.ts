// Huge pages under their three names: the resource `hugepages-2Mi`, the cgroup's `2MB`, and the medium `HugePages-2Mi`. Pure.
import { amounts, type Amounts, type Pod } from "@triarch/apimachinery";
import { allContainers } from "../model/pod-containers.ts";
import { ConfigError } from "./config-source.ts";

const resourcePrefix = "hugepages-";
const mediumPrefix = "HugePages";

export function isHugePages(resource: string): boolean {
  return resource.startsWith(resourcePrefix);
}

export function isHugePageMedium(medium = ""): boolean {
  return medium.startsWith(mediumPrefix);
}

/** Whether an emptyDir with this medium counts as ephemeral storage. */
export function isDiskMedium(medium = ""): boolean {
  return medium !== "Memory" && !isHugePageMedium(medium);
}

export function hugePageResource(pageBytes: number): string {
  const { count, prefix } = inLargestUnit(pageBytes);
  return `${resourcePrefix}${count}${prefix}i`;
}

/** By page size as the kernel writes it. Undefined if there are no huge pages among the limits. */
export function hugePageLimits(limits: Amounts): Readonly<Record<string, number>> | undefined {
  const entries = [...limits]
    .filter(([resource, bytes]) => isHugePages(resource) && bytes > 0)
    .map(([resource, bytes]) => {
      const { count, prefix } = inLargestUnit(bytesOf(resource.slice(resourcePrefix.length)));
      return [`${count}${prefix}B`, bytes] as const;
    });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** The page size of an emptyDir. @throws ConfigError unless the pod's limits name that size, or for `HugePages` just one */
export function mediumPageBytes(pod: Pod, medium: string): number {
  const sizes = new Set(hugePageResources(pod).map((resource) => bytesOf(resource.slice(resourcePrefix.length))));
  const [only] = sizes;
  if (only === undefined) throw new ConfigError(`medium ${medium} needs a hugepages-SIZE limit in the pod`);
  if (medium === mediumPrefix) {
    if (sizes.size > 1) throw new ConfigError(`the pod has several page sizes; use medium ${mediumPrefix}-SIZE`);
    return only;
  }
  const size = medium.slice(`${mediumPrefix}-`.length);
  const pageBytes = /^\d+[KMGT]i$/.test(size) ? bytesOf(size) : 0;
  if (!sizes.has(pageBytes))
    throw new ConfigError(`medium ${medium} needs a ${resourcePrefix}${size} limit in the pod`);
  return pageBytes;
}

/** The names of the huge pages that the pod or any of its containers has a limit for. */
export function hugePageResources(pod: Pod): readonly string[] {
  const holders = [pod.spec, ...allContainers(pod).map(({ container }) => container)];
  return [...new Set(holders.flatMap((holder) => Object.keys(holder?.resources?.limits ?? {})))].filter(isHugePages);
}

function bytesOf(size: string): number {
  return amounts({ size }).get("size") ?? 0;
}

function inLargestUnit(bytes: number): { count: number; prefix: string } {
  if (bytes % 2 ** 30 === 0) return { count: bytes / 2 ** 30, prefix: "G" };
  if (bytes % 2 ** 20 === 0) return { count: bytes / 2 ** 20, prefix: "M" };
  return { count: bytes / 2 ** 10, prefix: "K" };
}
