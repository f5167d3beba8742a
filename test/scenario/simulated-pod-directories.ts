// A simulated machine has no bind mounts. These would serve only backup agents.
import { PodDirectories as RealDirectories } from "../../apps/kubelet/src/volumes/pod-directories.ts";

/** @public The kubelet uses it. */
export class PodDirectories extends RealDirectories {
  override expose(): Promise<void> {
    return Promise.resolve();
  }
}
