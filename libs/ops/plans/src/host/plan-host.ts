// The lifecycle of a server, an agent, or a server or worker of a local cluster, as one level-based function.
//
// Invariants, which test/simulation.test.ts and test/return.test.ts check:
//  I1. An empty store is created only for a member that has never had one.
//  I2. A host that knows of a newer incarnation does not serve an older one, and never goes back to it.
//  I3. A host joins only the store of its incarnation, and a removed server stays out.
//  I4. A working server is restarted only while the other voters are ready.
//  I5. Of two copies of a data directory, at most one starts its member while they reach each other.
//  I6. A server has the cluster's encryption configuration and keyring before its new member starts.
import type { DesiredHost } from "../model/desired.ts";
import { isStarted, type ObservedHost } from "../model/observed.ts";
import { starting, type HostPlan, type HostView } from "../model/plan.ts";
import { planAddress, planCopy, planServerList } from "./plan-address.ts";
import { planIncarnation } from "./plan-incarnation.ts";
import { mayRunServer, planMembership } from "./plan-membership.ts";
import { planOrders } from "./plan-orders.ts";
import { planRemoval } from "./plan-removal.ts";
import { planJoinKeys, planRejoin } from "./plan-return.ts";
import { planRunning } from "./plan-running.ts";

/** The first step that returns a plan decides. Steps that stop a server come before those that may fail. */
const steps: readonly ((view: HostView) => HostPlan | undefined)[] = [
  planIncarnation,
  planHold,
  planStopServer,
  planCopy,
  planAddress,
  planCredentials,
  planPort,
  planServerList,
  planRejoin,
  planRemoval,
  planMembership,
  planJoinKeys,
  planOrders,
];

/** @param nowMs the wall clock, which may be wrong. Only certificates depend on it. */
export function planHost(desired: DesiredHost, observed: ObservedHost, nowMs: number): HostPlan {
  const view = { desired, observed, nowMs };
  for (const step of steps) {
    const plan = step(view);
    if (plan !== undefined) return plan;
  }
  return planRunning(view);
}

/** A drill may do anything to a server that it holds, including deleting its store. */
function planHold({ observed }: HostView): HostPlan | undefined {
  return observed.groups.apiserver === "held" ? starting("its API server is held down") : undefined;
}

function planStopServer(view: HostView): HostPlan | undefined {
  const { desired, observed } = view;
  if (desired.role === "agent" || (mayRunServer(desired, observed.store) && planCopy(view) === undefined))
    return undefined;
  const group = (["apiserver", "control"] as const).find((name) => isStarted(observed.groups[name]));
  return group && starting("stopping its API server", { kind: "stop", group });
}

/** A certificate that is not valid yet was issued while the clock was ahead. */
function planCredentials({ observed: { credentials }, nowMs }: HostView): HostPlan | undefined {
  if (credentials !== undefined && credentials.notBeforeMs <= nowMs && nowMs < credentials.notAfterMs) return undefined;
  return starting("it has no valid certificates", { kind: "issue-certificates" });
}

/** The port opens before the server starts, so that peers and `triarch status` reach a host that is blocked. */
function planPort({ observed }: HostView): HostPlan | undefined {
  if (observed.groups.port === "absent" || observed.groups.port === "outdated")
    return starting("opening its port", { kind: "run", group: "port" });
  return observed.peers === undefined ? starting("contacting the other servers") : undefined;
}
