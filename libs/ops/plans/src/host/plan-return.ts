// A server that returns after a removal or a restore. The cluster's keys and settings may have changed meanwhile (I6).
import { settingTable, type SettingName, typedSettings } from "@triarch/apimachinery";
import type { Peer } from "../model/observed.ts";
import {
  recording,
  recordingWithWarning,
  starting,
  type HostPlan,
  type HostView,
  type Obstacle,
} from "../model/plan.ts";
import { differingSettings, governedSettings } from "../settings/shared-settings.ts";
import { currentPeers, ownQuorum } from "./plan-incarnation.ts";

/** `--rejoin` lasts until the server knows whether it is a member, so it never undoes a later removal (I3). */
export function planRejoin(view: HostView): HostPlan | undefined {
  const { name, membership, mayRejoin, settings } = view.desired;
  if (mayRejoin !== true) return undefined;
  if (membership.kind !== "member") {
    const staysLearner = typedSettings(settings.values).standby;
    const joining = membership.kind === "joining" ? membership : ({ kind: "joining" } as const);
    return recording({ mayRejoin: undefined, membership: { ...joining, staysLearner } });
  }
  if (ownQuorum(view)?.members.some(({ id }) => id === membership.id) !== true) return undefined;
  return recordingWithWarning(
    { mayRejoin: undefined },
    `--rejoin has no effect: ${name} is a member; to discard its store, run \`triarch member remove ${name}\` first`,
  );
}

/**
 * A rollout would come too late: it waits until the server serves, and rejects an encryption configuration that cannot
 * read what the previous one wrote. A flag of this host stays in effect if the cluster has not changed that setting.
 */
export function planJoinSettings(view: HostView): HostPlan | undefined {
  const { settings, isFirstJoin } = view.desired;
  const { inEffect } = view.observed;
  const source = sourceOf(view);
  if (source?.settings === undefined || inEffect === undefined) return undefined;
  const values = governedSettings(source.settings.inEffect, source.settings.shared ?? {});
  const known = settings.shared ?? (isFirstJoin ? values : governedSettings(inEffect, {}));
  const missed = differingSettings(known, values);
  // The supervisor already listens beside `port`.
  const names = differingSettings(inEffect, values).filter(
    (name) => name !== "port" && (missed.includes(name) || describesStoredData(name)),
  );
  if (names.length === 0) return undefined;
  if (source.settings.isOnTrial) return starting(`${source.name} is trying new settings`);
  return starting("fetching the cluster's settings", { kind: "adopt-settings", names, values });
}

function describesStoredData(name: SettingName): boolean {
  return name === "encryption-provider-config" || settingTable[name].fixed === true;
}

/** A learner that cannot receive the keys would hold up the rotation that keeps them from it. */
export function planClosedRotation(view: HostView): HostPlan | undefined {
  const recipients = sourceOf(view)?.installed?.recipients;
  if (recipients === undefined || recipients.includes(view.observed.serverKey ?? "")) return undefined;
  return starting("no server can join while the CAs are being replaced; `triarch certs rotate-ca` finishes that");
}

/** The servers send their keyring only to a member, so this step follows the join and precedes the first start. */
export function planJoinKeys(view: HostView): HostPlan | undefined {
  const { membership } = view.desired;
  const { groups, keyring } = view.observed;
  const isNewLearner = membership.kind === "member" && membership.isLearner && membership.store !== "started";
  if (!isNewLearner || groups.apiserver !== "absent") return undefined;
  const wanted = sourceOf(view)?.installed?.keyring;
  return wanted === undefined || wanted === keyring ? undefined : starting("it has not received the cluster's keys");
}

/** The leader, or else the best other server. The servers of a local cluster share their files, and need none. */
function sourceOf(view: HostView): Peer | undefined {
  if (view.desired.servers.length === 0) return undefined;
  const serving = currentPeers(view).filter(({ isServing }) => isServing);
  const working = serving.filter(({ hasQuorum }) => hasQuorum);
  return working.find(({ memberRole }) => memberRole === "leader") ?? working[0] ?? serving[0];
}

/** For a server that cannot go on. It does not exit, because the observation is not authenticated. */
export function planOtherCas({ desired, observed: { otherCasAt, quorum } }: HostView): HostPlan | undefined {
  if (otherCasAt === undefined || quorum !== undefined) return undefined;
  return { actions: [], state: { kind: "blocked", ...otherCasObstacle(desired.name, otherCasAt) } };
}

/** Replacing the CAs shuts out the holders of the old ones, so only a token lets this server in again. */
export function otherCasObstacle(name: string, apiUrl: string): Obstacle {
  return {
    code: "wrongCluster",
    message: `${apiUrl} has other CAs than ${name}, as after a rotation or a restore that ${name} has missed`,
    remedy: `run \`triarch token create --role server\` there, and \`triarch server --rejoin --join ${apiUrl} --token TOKEN\` here`,
  };
}
