// The machines that run the cluster's processes, as a drill controls them.
import { hasCommand, runCommand } from "@triarch/machine";
import type { ClusterPaths } from "../cluster/cluster-spec.ts";
import { CommandFailure } from "../errors.ts";
import type { ActiveFault, Fault } from "../faults/fault.ts";
import { injectFault } from "../faults/fault-holder.ts";
import { ownProgram } from "../programs.ts";
import { SupervisorClient } from "../supervisor/supervisor-client.ts";
import type { Target } from "./scenario.ts";

export interface Machines {
  /** The key of a target in `pids`. */
  processOf(target: Target): string;
  /** The pid or thread id of every supervised process; undefined for one that is not running. */
  pids(): Promise<ReadonlyMap<string, number | undefined>>;
  /** Whether the tool is installed and can be run as root. */
  has(tool: "iptables" | "strace"): Promise<boolean>;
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
    pids: async () => {
      const processes = await new SupervisorClient(paths).status();
      if (processes === undefined)
        throw new CommandFailure("the cluster is not running", { remedy: "start it with `triarch up`" });
      return new Map(processes.map(({ name, pid, threadId }) => [name, pid ?? threadId]));
    },
    has: async (tool) => process.getuid?.() === 0 && (await hasCommand(tool)),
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
