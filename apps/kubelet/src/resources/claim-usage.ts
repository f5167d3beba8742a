// Measures the local-path volumes on the disk of the kubelet's data directory, whether or not a pod uses them.
import { dirname } from "node:path";
import { amounts, localPathNode, type PersistentVolume } from "@triarch/apimachinery";
import { confinedNames } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { directoryTotal } from "../volumes/disk-usage.ts";
import type { NodeDirectories } from "../volumes/node-directories.ts";
import type { ClaimUse } from "./claim-plan.ts";

const measurementsInFlightMax = 4;
/** An eviction waits for the measurements, so those that are not done by then are left out. */
const measuringMsMax = 15_000;

export interface ClaimUsageOptions {
  readonly nodeName: string;
  readonly directories: Pick<NodeDirectories, "root" | "volumeRoots" | "onLocalPath" | "pools">;
  readonly volumes: () => readonly PersistentVolume[];
}

/** @param bytesPerInode of the file system, if it is short of inodes. A volume that fails or hangs is left out. */
export async function measureClaims(
  platform: Platform,
  { nodeName, directories, volumes }: ClaimUsageOptions,
  bytesPerInode: number | undefined,
): Promise<readonly ClaimUse[]> {
  const waiting = volumes().filter((volume) => localPathNode(volume) === nodeName && volume.spec?.claimRef);
  if (waiting.length === 0) return [];
  const { dev } = await platform.files.stat(directories.root);
  const deadlineMs = platform.clock.monotonicMs() + measuringMsMax;
  const measure = async (volume: PersistentVolume): Promise<ClaimUse | undefined> => {
    const path = confinedNames(directories.volumeRoots.rootOf(volume), volume.metadata?.name ?? "");
    // A pool is a device of its own, which takes its space from the root's disk.
    const holder = (await directories.pools?.homeOf(path))?.kind === "pooled" ? dirname(path) : path;
    if ((await directories.onLocalPath(holder, ({ files }) => files.stat(holder))).dev !== dev) return undefined;
    const timeoutMs = Math.ceil(deadlineMs - platform.clock.monotonicMs());
    const unit = bytesPerInode === undefined ? "bytes" : "inodes";
    const total = timeoutMs > 0 ? await directoryTotal(platform, path, unit, timeoutMs) : undefined;
    if (total === undefined) return undefined;
    const { claimRef, capacity = {} } = volume.spec ?? {};
    return {
      claim: `${claimRef?.namespace}/${claimRef?.name}`,
      requestedBytes: amounts(capacity).get("storage") ?? 0,
      usedBytes: total * (bytesPerInode ?? 1),
      usedInodes: unit === "inodes" ? total : undefined,
    };
  };
  const measured: ClaimUse[] = [];
  const work = async (): Promise<void> => {
    for (let volume = waiting.pop(); volume !== undefined; volume = waiting.pop()) {
      const use = await measure(volume).catch(() => undefined);
      if (use !== undefined) measured.push(use);
    }
  };
  await Promise.all(Array.from({ length: measurementsInFlightMax }, work));
  return measured;
}
