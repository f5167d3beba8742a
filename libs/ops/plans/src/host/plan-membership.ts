// A server's member and its store: creating them, noticing their loss, and replacing them (I1, I3).
import type { ActiveMembership, DesiredHost, JoiningMembership } from "../model/desired.ts";
import type { ObservedStore, StoreTag } from "../model/observed.ts";
import {
  blocked,
  recording,
  recordingWithWarning,
  refused,
  starting,
  type HostPlan,
  type HostView,
} from "../model/plan.ts";
import { expectedStoreId, ownQuorum } from "./plan-incarnation.ts";
import { planClosedRotation, planJoinSettings, planOtherCas } from "./plan-return.ts";

export function storeOwner({ storeId, id }: Pick<ActiveMembership, "storeId" | "id">): string {
  return `${storeId}/${id}`;
}

/** Whether the store on disk is the member's own, and whole. The supervisor checks this again before each restart. */
export function mayRunServer({ membership }: Pick<DesiredHost, "membership">, store: ObservedStore): boolean {
  if (membership.kind !== "member" || store.abandoned !== undefined) return false;
  if (store.tag === undefined) return membership.store === "untagged" && (store.hasDatabase || store.hasLog);
  if (store.tag.owner !== storeOwner(membership)) return false;
  if (membership.store === "started" && store.tag.phase !== "started") return false;
  return { blank: true, restored: store.hasDatabase, started: store.hasLog }[store.tag.phase];
}

function isEmpty({ tag, hasLog, hasDatabase }: ObservedStore): boolean {
  return tag === undefined && !hasLog && !hasDatabase;
}

export function planMembership(view: HostView): HostPlan | undefined {
  const { name, membership } = view.desired;
  if (membership.kind === "none") return undefined;
  if (membership.kind === "removed") {
    const cause =
      membership.cause === "superseded" ? "is not part of the restored cluster" : "was removed from the cluster";
    return refused(
      "removed",
      `${name} ${cause}`,
      "to add it again, run `triarch server --rejoin`, with --standby if it was replaced; its old store is kept",
    );
  }
  if (view.observed.store.isUnreachable) {
    return blocked("storeMissing", `the store of ${name} is a link to a path that does not exist`, "mount its disk");
  }
  return membership.kind === "joining" ? planJoin(view, membership) : planMember(view, membership);
}

function planMember(view: HostView, membership: ActiveMembership): HostPlan | undefined {
  const { desired, observed } = view;
  const quorum = ownQuorum(view);
  const member = quorum?.members.find(({ id }) => id === membership.id);
  if (quorum === undefined ? observed.isRemoved === true : member === undefined)
    return planRemoved(desired, membership);
  if (member !== undefined && member.isLearner !== membership.isLearner) {
    const changed = { ...membership, isLearner: member.isLearner, staysLearner: member.isLearner };
    return recording(
      { membership: changed },
      member.isLearner ? undefined : `promoted ${desired.name} to a voting member`,
    );
  }
  // Only a token reserves a name, so two installed servers that join together without one may have the same.
  const namesake = quorum?.members.find(({ id, name }) => id !== membership.id && name === desired.name);
  if (namesake !== undefined && membership.isLearner && desired.servers.length > 0) {
    const remedy = `run \`triarch member remove ${membership.id}\` on another server, delete this data directory, and use another --name`;
    return refused("alreadyExists", `the member at ${namesake.peerUrl} is also named ${desired.name}`, remedy);
  }
  const { store } = observed;
  const tag = (phase: StoreTag["phase"]): HostPlan =>
    starting("preparing its store", { kind: "tag-store", tag: { owner: storeOwner(membership), phase } });
  if (membership.store === "new" && isEmpty(store)) return tag("blank"); // I1
  if (!mayRunServer(desired, store)) return planLostStore(view, membership);
  if (store.hasLog && store.tag?.phase !== "started") return tag("started");
  if (store.tag === undefined) return tag("restored");
  const state = store.tag.phase === "started" ? "started" : "tagged";
  return membership.store === state ? undefined : recording({ membership: { ...membership, store: state } });
}

/** The other servers remove a learner that stays away, so a returning server that was still a learner tries again. */
function planRemoved({ name, isFirstJoin }: DesiredHost, membership: ActiveMembership): HostPlan {
  if (!membership.isLearner && membership.staysLearner === true) {
    const replaces = { id: membership.id, storeId: membership.storeId };
    const announcement = "a standby has taken over its vote; rejoining as a standby";
    return recordingWithWarning({ membership: { kind: "joining", replaces, staysLearner: true } }, announcement);
  }
  if (!membership.isLearner || membership.staysLearner === true) {
    return recording({ membership: { kind: "removed", cause: "member removed" } });
  }
  if (isFirstJoin) return refused("removed", `${name} was removed before it finished joining`, "run the command again");
  return recording({ membership: { kind: "joining", replaces: { id: membership.id, storeId: membership.storeId } } });
}

/** Its server has been stopped, so a quorum that is observed now does not depend on it. */
function planLostStore(view: HostView, { id, storeId, staysLearner }: ActiveMembership): HostPlan {
  const { name, servers } = view.desired;
  const { store } = view.observed;
  const cause = `the store of ${name} ${describeLoss(store, `${storeId}/${id}`)}`;
  if (ownQuorum(view) !== undefined) {
    const membership = { kind: "joining", replaces: { id, storeId }, staysLearner } as const;
    return recordingWithWarning({ membership }, `${cause}; rejoining as a new member`);
  }
  if (store.abandoned !== undefined) {
    const message = `${cause}, and the other servers have no quorum to copy it from`;
    return planOtherCas(view) ?? blocked("noQuorum", message, recoveryRemedy(store.abandoned));
  }
  if (servers.length === 1 && servers[0]?.name === name) {
    const remedy = "mount its disk if it has one, or restore a snapshot with `triarch snapshot restore FILE`";
    return refused("storeMissing", `${cause}, and an empty one would be a second cluster`, remedy);
  }
  const remedy =
    "mount its disk or start the other servers; if a majority is lost, run `triarch recover` or `triarch snapshot restore`";
  return (
    planOtherCas(view) ??
    blocked("storeMissing", `${cause}, and the other servers have no quorum to copy it from`, remedy)
  );
}

/** Either history may have acknowledged writes, so the operator chooses. */
function recoveryRemedy({ cause, witness }: NonNullable<ObservedStore["abandoned"]>): string {
  const where =
    cause === "reverted" ? `on a server that was not reverted, such as ${witness}` : "on the server to keep";
  return `start the other servers; if they are running, run \`triarch recover\` ${where}, and the others keep their stores aside and rejoin`;
}

function describeLoss(store: ObservedStore, owner: string): string {
  const { tag, abandoned } = store;
  if (abandoned !== undefined) return abandoned.finding;
  if (tag === undefined && !isEmpty(store)) return "is not the one that it last used";
  return tag === undefined || tag.owner === owner ? "is missing" : "belongs to another member";
}

/** A server that has its keys from a backup knows no store yet, and a test copy of its cluster would accept them (I3). */
function planOtherCluster({ desired, observed: { peers = [] } }: HostView): HostPlan | undefined {
  const other = peers.find(
    ({ incarnation, isServing }) => isServing && incarnation.clusterId !== desired.incarnation.clusterId,
  );
  if (other === undefined || expectedStoreId(desired) !== undefined) return undefined;
  const remedy = "stop this server, and repeat its restore with another --first-server";
  return blocked("wrongCluster", `${other.endpoint.apiUrl} belongs to another cluster than ${desired.name}`, remedy);
}

function planJoin(view: HostView, { replaces, staysLearner }: JoiningMembership): HostPlan {
  const { name, endpoint } = view.desired;
  const quorum = ownQuorum(view);
  if (quorum === undefined) {
    const remedy = "start a majority of the servers, or pass --join with the address of one";
    return planOtherCas(view) ?? blocked("noQuorum", `${name} cannot join: it reaches no quorum`, remedy);
  }
  const preparation = planOtherCluster(view) ?? planClosedRotation(view) ?? planJoinSettings(view);
  if (preparation !== undefined) return preparation;
  // Nothing is set aside before there is a quorum to copy from: the old store may still be needed for a recovery.
  if (!isEmpty(view.observed.store)) return starting("setting its old store aside", { kind: "set-store-aside" });
  const { members, storeId } = quorum;
  if (members.some(({ id }) => id === replaces?.id) && replaces !== undefined) {
    return starting("removing its previous member", { kind: "remove-member", id: replaces.id });
  }
  const own = members.find((member) => member.name === name || member.peerUrl === endpoint.peerUrl);
  if (own === undefined) return starting("adding itself as a learner", { kind: "add-learner" });
  if (own.name !== "" && own.name !== name) {
    const remedy = `start ${own.name}, so that it reports its new address, or run \`triarch member remove ${own.name}\` if it is gone`;
    return blocked("alreadyExists", `${name} cannot join: its address is still that of ${own.name}`, remedy);
  }
  if (!own.isLearner || own.name !== "") {
    const remedy = `run \`triarch member remove ${own.name || own.id}\` on another server first`;
    return refused("alreadyExists", `${name} is still a member of the cluster`, remedy);
  }
  const learner = { id: own.id, storeId, isLearner: true, staysLearner, initialMembers: members };
  return recording({ membership: { kind: "member", store: "new", ...learner } }, `added ${name} as a learner`);
}
