// The machines that run the cluster's processes, as a drill controls them.
import { replaceMaster } from "@triarch/admin";
import type { ClusterPaths } from "@triarch/data-dir";
import type { Progress } from "@triarch/operation";
import { injectFault, machineState, type ActiveFault, type Fault, type MachineState } from "@triarch/supervisor";
import type { Target } from "./scenario.ts";

export interface Machines {
  /** The key of a target in `MachineState.runs`. */
  processOf(target: Target): string;
  /** The combined state of all machines. */
  state(): Promise<MachineState>;
  inject(target: Target, fault: Fault): Promise<ActiveFault>;
  /** Absent where a drill cannot replace a member. */
  readonly replaceMember?: (name: string) => Promise<unknown>;
}

/** The one machine of a cluster made by `triarch up`. */
export function localMachine(paths: ClusterPaths, progress: Progress): Machines {
  const processOf = ({ component, owner }: Target): string => (component === "kubelet" ? `${owner}-kubelet` : owner);
  return {
    processOf,
    state: () => machineState(paths),
    inject: (target, fault) => injectFault(paths.root, { process: processOf(target), fault }),
    // It ignores the drill's signal, so that Ctrl-C does not leave the member half replaced.
    replaceMember: (name) =>
      replaceMaster(name, { dataDir: paths.root, deleteData: true, progress, signal: AbortSignal.timeout(180_000) }),
  };
}
