import type { Pod } from "@triarch/apimachinery";
import { mountTable } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { uidOf } from "../model/pod-containers.ts";

/** Reads the mount table once. @returns for a pod, a string that changes with the mounts in its directories */
export async function readPodMounts(platform: Platform): Promise<(pod: Pod) => string> {
  const mounts = await mountTable(platform).catch(() => []);
  const byUid = Map.groupBy(mounts, ({ path }) => /\/pods\/([^/]+)\/volumes\//.exec(path)?.[1]);
  return (pod) => (byUid.get(uidOf(pod)) ?? []).map(({ line }) => line).join("\n");
}
