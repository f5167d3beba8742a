// What a drill needs to know about one machine, and the machine's handler for remote faults.
import { systemTimers } from "@triarch/base";
import { hasCommand, tryCommand } from "@triarch/machine";
import { OperationError } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { type Logger } from "@triarch/telemetry";
import { SupervisorClient } from "../control/supervisor-client.ts";
import type { SupervisorPaths } from "../processes/process-spec.ts";
import { faketimeLibrary } from "./clock-skew.ts";
import { injectFault } from "./fault-holder.ts";
import { LeasedFaults } from "./leased-faults.ts";

export interface MachineState {
  /** For each process, a value that changes when it exits or restarts. */
  readonly runs: Readonly<Record<string, string>>;
  /** Whether the tool is installed and can be run as root. */
  readonly iptables: boolean;
  readonly strace: boolean;
  readonly faketime?: boolean;
  /** In the combined state of several hosts: those that lack each tool. */
  readonly lacking?: Readonly<Partial<Record<"iptables" | "strace" | "faketime", readonly string[]>>>;
}

/** @throws OperationError if the supervisor is not running */
export async function machineState(paths: SupervisorPaths): Promise<MachineState> {
  const processes = await new SupervisorClient(paths, { platform: systemPlatform }).status();
  if (processes === undefined)
    throw new OperationError("notRunning", "the cluster is not running", { remedy: "start it with `triarch up`" });
  const isRoot = process.getuid?.() === 0;
  return {
    runs: Object.fromEntries(processes.map(({ name, pid, state, restarts }) => [name, `${state} ${pid} ${restarts}`])),
    iptables: isRoot && (await hasCommand("iptables", { platform: systemPlatform })),
    // A seccomp filter or Yama can forbid ptrace even to root.
    strace:
      isRoot && (await tryCommand("strace", ["-o", "/dev/null", "true"], { platform: systemPlatform })).exitCode === 0,
    faketime: isRoot && faketimeLibrary() !== undefined,
  };
}

export function remoteFaultHandler(paths: SupervisorPaths, logger: Logger): LeasedFaults {
  return new LeasedFaults({
    describe: () => machineState(paths),
    inject: (request) => injectFault(paths.root, request),
    logger,
    timers: systemTimers,
  });
}
