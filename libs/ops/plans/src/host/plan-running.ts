// A host that may serve: its processes, its promotion, its renewals and its settings.
import type { ProcessGroup } from "../model/observed.ts";
import { starting, type HostAction, type HostPlan, type HostState, type HostView } from "../model/plan.ts";
import { availablePeerUrl, linkActions } from "./plan-address.ts";
import { ownQuorum } from "./plan-incarnation.ts";
import { planOtherCas } from "./plan-return.ts";
import { mayInterruptServer, planSettings } from "./plan-settings.ts";

/** The other components start when the API is ready, or after this time. */
const serversFirstMs = 15_000;
/** A learner this close to the leader catches up within a heartbeat or two. */
const promotionLagMax = 100;

export function planRunning(view: HostView): HostPlan {
  const { desired, observed, nowMs } = view;
  const state = stateOf(view);
  const settings = planSettings(view, state);
  if (settings !== undefined) return settings;
  const actions: HostAction[] = [
    ...groupsToRun(view).map((group) => ({ kind: "run" as const, group })),
    ...memberActions(view),
    ...linkActions(view),
  ];
  if (nowMs >= (observed.credentials?.renewAtMs ?? 0)) actions.push({ kind: "issue-certificates" });
  if (state.kind === "ready" && desired.mustConfirm) {
    return starting("confirming its join", ...actions, { kind: "confirm-join" });
  }
  return { actions, state };
}

function groupsToRun(view: HostView): readonly ProcessGroup[] {
  const { desired, observed } = view;
  const { groups } = observed;
  const { trial } = desired.settings;
  const mayRestart = trial === undefined || trial.host === desired.name;
  if (groups.apiserver === "absent") return ["apiserver"];
  if (groups.apiserver === "outdated") return mayRestart && mayInterruptServer(view) ? ["apiserver"] : [];
  const isApiAwaited = desired.role === "server" && !observed.isApiReady && observed.serverAgeMs < serversFirstMs;
  return (["control", "node"] as const).filter(
    (group) => (groups[group] === "absent" && !isApiAwaited) || (groups[group] === "outdated" && mayRestart),
  );
}

function memberActions(view: HostView): readonly HostAction[] {
  const { membership, endpoint } = view.desired;
  const members = ownQuorum(view)?.members ?? [];
  const member = members.find(({ id }) => id === endpoint.id);
  if (membership.kind !== "member" || member === undefined) return [];
  const peerUrl = availablePeerUrl(endpoint, members);
  if (member.peerUrl !== peerUrl) return [{ kind: "update-member", id: member.id, peerUrl }];
  // A server that is about to restart would be a voter that is down.
  const { groups, learnerLag = Infinity } = view.observed;
  const hasCaughtUp = groups.apiserver === "running" && learnerLag <= promotionLagMax;
  // Its name is published first, so that of two learners with the same name the later one sees the other.
  return member.isLearner && membership.staysLearner !== true && hasCaughtUp && member.name !== ""
    ? [{ kind: "promote", id: member.id }]
    : [];
}

function stateOf(view: HostView): HostState {
  const message = obstacleToReadiness(view);
  return message === undefined ? { kind: "ready" } : (planOtherCas(view)?.state ?? { kind: "starting", message });
}

function obstacleToReadiness({ desired: { name, membership }, observed }: HostView): string | undefined {
  const { groups } = observed;
  if (groups.apiserver === "outdated") return "its API server waits for the other servers before it restarts";
  if (membership.kind === "member" && membership.isLearner) {
    const hasStarted = observed.learnerLag !== undefined && observed.learnerLag <= promotionLagMax;
    if (!hasStarted || membership.staysLearner !== true) return "this server has not caught up with the leader";
  } else if (membership.kind === "member" && !observed.isApiReady) {
    return "the API server is starting; it needs a majority of the servers";
  }
  const pending = (["apiserver", "control", "node"] as const).find((group) =>
    ["absent", "outdated"].includes(groups[group]),
  );
  if (pending !== undefined) return `its ${pending} components are starting`;
  return observed.nodeProblem && `node ${name} is not ready: ${observed.nodeProblem}`;
}
