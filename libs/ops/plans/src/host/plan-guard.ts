// Whether the guard of node failover runs on after its supervisor. One that is stopped withdraws the node's commitment.

/** Why a supervisor ends. `restart` is systemd's, `upgrade` replaces the process, and `shutdown` is the machine's. */
export type SupervisorEnding = "stop" | "restart" | "upgrade" | "shutdown" | "failure";

export interface GuardFacts {
  /** `service-child`: systemd kills it when the supervisor exits. */
  readonly runsAs: "unit" | "child" | "service-child";
  /** The next supervisor would find it, and is not of an earlier version, which may start a second one. */
  readonly isAdoptable: boolean;
  /** It continues the work of a guard that an earlier supervisor had left. */
  readonly isInherited: boolean;
}

export function guardOutlives(ending: SupervisorEnding, { runsAs, isAdoptable, isInherited }: GuardFacts): boolean {
  switch (ending) {
    case "stop":
      return false;
    case "shutdown":
      return runsAs === "unit";
    case "restart":
      return isAdoptable && runsAs === "unit";
    case "upgrade":
      return isAdoptable;
    case "failure":
      // systemd tries again. A command that fails in a terminal leaves no more behind than it found.
      return isAdoptable && (runsAs === "unit" || (runsAs === "child" && isInherited));
  }
}
