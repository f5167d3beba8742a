// The machines that run the cluster's processes, as a drill controls them.
import { runCommand } from "@triarch/machine";
import type { ClusterPaths } from "@triarch/data-dir";
import {
  injectFault,
  machineState,
  ownProgram,
  type ActiveFault,
  type Fault,
  type MachineState,
} from "@triarch/supervisor";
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
export function localMachine(paths: ClusterPaths): Machines {
  const processOf = ({ component, owner }: Target): string => (component === "kubelet" ? `${owner}-kubelet` : owner);
  const [file, ...args] = ownProgram();
  return {
    processOf,
    state: () => machineState(paths),
    inject: (target, fault) => injectFault(paths.root, { process: processOf(target), fault }),
    // In its own session, so that Ctrl-C cannot leave the member half replaced.
    replaceMember: (name) =>
      runCommand(
        "setsid",
        ["--wait", file, ...args, "member", "replace", name, "--delete-data", "--data-dir", paths.root],
        { timeoutMs: 180_000 },
      ),
  };
}
