// Follows restores and recoveries (I2).
import type { DesiredHost, Membership } from "../model/desired.ts";
import { compareIncarnations, type Incarnation } from "../model/incarnation.ts";
import type { Peer, Quorum } from "../model/observed.ts";
import { recordingWithWarning, type HostPlan, type HostView } from "../model/plan.ts";

const formerServersMax = 16;

/** The change is recorded before the server is stopped, so that a crash in between cannot make the host forget it. */
export function planIncarnation({ desired, observed }: HostView): HostPlan | undefined {
  const peers = observed.peers ?? [];
  // A copy of a cluster has another id. Only an operator can send a host there, and never a voter.
  const { membership, mayRejoin = false } = desired;
  const mayLeave = membership.kind !== "member" || (membership.isLearner && mayRejoin);
  const mayFollow = (peer: Peer): boolean => peer.isNamed === true && mayLeave;
  const candidates = [
    ...peers.filter(mayFollow).map((peer) => peer.incarnation),
    ...[...peers.map((peer) => peer.incarnation), ...observed.notices].filter(
      ({ clusterId }) => clusterId === desired.incarnation.clusterId,
    ),
  ];
  const incarnation = candidates.toSorted(compareIncarnations).at(-1);
  if (incarnation === undefined || compareIncarnations(incarnation, desired.incarnation) <= 0) return undefined;

  const informant = peers.find((peer) => compareIncarnations(peer.incarnation, incarnation) === 0);
  const servers = informant?.servers ?? (incarnation.origin === undefined ? [] : [incarnation.origin]);
  const formerServers = [...desired.servers, ...desired.formerServers].slice(0, formerServersMax);
  // A trial or a failure belongs to a rollout of the superseded store.
  const { values, shared } = desired.settings.trial?.previous ?? desired.settings;
  return recordingWithWarning(
    {
      incarnation,
      servers,
      formerServers,
      settings: { values, shared },
      membership: membershipAfter(desired, incarnation),
    },
    `the cluster was restored or recovered on ${incarnation.origin?.name ?? "another server"}; the previous store is superseded`,
  );
}

function membershipAfter({ name, membership }: DesiredHost, { admitted }: Incarnation): Membership {
  if (membership.kind === "none" || membership.kind === "removed") return membership;
  const wasInvited = membership.kind === "joining" && membership.replaces === undefined;
  if (wasInvited) return membership;
  const staysLearner = (membership.kind === "joining" || membership.isLearner) && membership.staysLearner;
  return admitted.includes(name) ? { kind: "joining", staysLearner } : { kind: "removed", cause: "superseded" };
}

/** The peers that belong to this host's incarnation, without the host itself. */
export function currentPeers({ desired, observed }: HostView): readonly Peer[] {
  return (observed.peers ?? []).filter(
    (peer) => peer.runId !== observed.runId && compareIncarnations(peer.incarnation, desired.incarnation) === 0,
  );
}

/** The id of the only store that this host may belong to (I3). Undefined: a new server of the first incarnation. */
export function expectedStoreId({ membership, incarnation }: DesiredHost): string | undefined {
  if (membership.kind === "member") return membership.storeId;
  const previous = membership.kind === "joining" ? membership.replaces?.storeId : undefined;
  return incarnation.number > 0 ? incarnation.storeId : previous;
}

/** The observed quorum, unless it is another store's. */
export function ownQuorum({ desired, observed: { quorum } }: HostView): Quorum | undefined {
  return quorum?.storeId === (expectedStoreId(desired) ?? quorum?.storeId) ? quorum : undefined;
}
