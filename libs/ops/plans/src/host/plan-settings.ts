// Applies the cluster's settings to one host, and goes back if the host does not become ready with them.
import type { SettingsTrial } from "../model/desired.ts";
import type { ServerEndpoint } from "../model/endpoint.ts";
import {
  recording,
  recordingWithWarning,
  starting,
  type HostPlan,
  type HostState,
  type HostView,
} from "../model/plan.ts";
import { governedSettings, sameSettings } from "../settings/shared-settings.ts";
import { currentPeers, ownQuorum } from "./plan-incarnation.ts";

/** Long enough for a server to start on a database of the default quota. One that keeps exiting fails much sooner. */
export const trialMsMax = 300_000;
/** A component that rejects its new flags has exited several times by then. */
const trialMsMin = 5_000;

export function planSettings(view: HostView, state: HostState): HostPlan | undefined {
  const { settings } = view.desired;
  const { target } = view.observed;
  if (settings.trial !== undefined) return planTrial(view, settings.trial, state);
  if (target === undefined) return undefined;
  // A founder, or a host that 0.2.0 set up, keeps the values of its flags. Where they differ, it is reported.
  if (settings.shared === undefined)
    return recording({ settings: { ...settings, shared: governedSettings(target.values, {}) } });
  if (!target.mayApply || state.kind !== "ready" || sameSettings(settings.shared, target.values)) return undefined;
  const { failure } = settings;
  const hasFailed = failure?.generation === target.generation && sameSettings(failure.values, target.values);
  if (hasFailed || !mayInterruptServer(view)) return undefined;
  return starting("applying new settings", { kind: "apply-settings", target });
}

function planTrial({ desired, observed }: HostView, trial: SettingsTrial, state: HostState): HostPlan | undefined {
  if (trial.host !== desired.name) return undefined;
  const { values, shared = {} } = desired.settings;
  const failing = (["apiserver", "control", "node"] as const).find((group) => observed.groups[group] === "failing");
  if (failing === undefined && state.kind === "ready") {
    return observed.trialAgeMs < trialMsMin
      ? undefined
      : recording({ settings: { values, shared } }, "applied the new settings");
  }
  if (failing === undefined && observed.trialAgeMs <= trialMsMax) return undefined;
  const component = failing === "apiserver" ? "the API server" : `a ${failing} process`;
  const reason =
    failing === undefined ? `it was not ready within ${trialMsMax / 1_000} s` : `${component} keeps exiting`;
  const failure = { generation: trial.generation, values: shared, reason };
  return recordingWithWarning(
    { settings: { ...trial.previous, failure } },
    `going back to the previous settings: ${reason}`,
  );
}

/**
 * I4. With one or two voters a restart always pauses the cluster, and this only ensures that the pause is short.
 * A server that does not work is no loss.
 */
export function mayInterruptServer(view: HostView): boolean {
  const { desired, observed } = view;
  if (desired.role === "agent" || !observed.isApiReady) return true;
  const others = ownQuorum(view)?.members.filter(({ id, isLearner }) => !isLearner && id !== desired.endpoint.id);
  const peers = currentPeers(view);
  // After a change of addresses, the others may reach each other only through this host.
  const isOutdated = ({ id, peerUrl }: ServerEndpoint): boolean =>
    id !== undefined && peers.some(({ endpoint }) => endpoint.id === id && endpoint.peerUrl !== peerUrl);
  const dependable = peers.filter((peer) => peer.isApiReady && !peer.servers.some(isOutdated));
  return others?.every(({ id }) => dependable.some((peer) => peer.endpoint.id === id)) === true;
}
