// A hollow kubelet mounts nothing, but its pods wait for the directories of their local-path volumes as real ones do.
// It reads only its cache, and a pod without a claim costs nothing.
import { claimNameOf, isLocalPathVolume, type PersistentVolume, type Pod } from "@triarch/apimachinery";
import type { SharedInformer } from "@triarch/client";
import { ConfigError } from "../containers/config-source.ts";
import type { LocalVolumes } from "./local-volumes.ts";
import { neededVolumes, setUpFailure } from "./pod-volumes.ts";

/** @throws ConfigError naming the first volume that is not ready */
export type HollowSetUp = (pod: Pod, signal: AbortSignal) => Promise<void>;

/** @param volumes with the index `claim` */
export function hollowVolumes(
  localVolumes: Pick<LocalVolumes, "require">,
  volumes: Pick<SharedInformer<PersistentVolume>, "lister" | "hasSynced">,
): HollowSetUp {
  return async (pod, signal) => {
    for (const volume of neededVolumes(pod)) {
      const claimName = claimNameOf(pod, volume);
      if (claimName === undefined) continue;
      try {
        if (!volumes.hasSynced) throw new ConfigError("the PersistentVolumes are not known yet");
        const [bound] = volumes.lister.byIndex("claim", `${pod.metadata?.namespace}/${claimName}`);
        if (bound !== undefined && isLocalPathVolume(bound)) await localVolumes.require(bound, signal);
      } catch (error) {
        throw setUpFailure(volume, error);
      }
    }
  };
}
