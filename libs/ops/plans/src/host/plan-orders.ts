// What a host does when an operation gives it the turn: it restarts on the installed version, or prepares to lose its vote.
import { recording, starting, type HostPlan, type HostView } from "../model/plan.ts";
import { ownQuorum } from "./plan-incarnation.ts";
import { mayInterruptServer } from "./plan-settings.ts";

export function planOrders(view: HostView): HostPlan | undefined {
  const { membership, settings } = view.desired;
  const { orders, versions } = view.observed;
  if (orders === undefined) return undefined;
  // On a voter, `staysLearner` means that it returns as a standby when its member is removed.
  const isVoter = membership.kind === "member" && !membership.isLearner && ownQuorum(view) !== undefined;
  if (isVoter && (membership.staysLearner === true) !== orders.isDemoted)
    return recording({ membership: { ...membership, staysLearner: orders.isDemoted } });
  const version = orders.restartOn;
  if (version === undefined || version !== versions?.installed || version === versions.running) return undefined;
  if (settings.trial !== undefined || !mayInterruptServer(view)) return undefined; // I4
  return starting(`restarting on ${version}`, { kind: "restart", version });
}
