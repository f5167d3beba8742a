import { EtcdServerError } from "../server/errors.ts";
import type { StoreMember } from "../store-client.ts";

/**
 * Validates membership changes by etcd's rules. The checks are pure functions of the leader's view at the moment it
 * appends the change to its log. Each throws `EtcdServerError` with the reason.
 * Source: etcd server/etcdserver/server.go (mayAddMember and related functions), api/membership/cluster.go.
 *
 * One difference from etcd: a member counts as connected if it is connected now, whereas etcd requires five seconds.
 */
export interface ClusterView {
  /** The leader. */
  readonly self: bigint;
  readonly members: readonly StoreMember[];
  readonly isRemoved: (id: bigint) => boolean;
  /** Whether the leader is connected to the given member. */
  readonly isConnected: (id: bigint) => boolean;
  /** The highest index known to be replicated on the member. */
  readonly match: (id: bigint) => number;
}

/** More learners would slow the leader, which replicates everything to each of them. */
const learnersMax = 1;
/** The limit for a request that expects standbys. Those have caught up, so the leader sends them no snapshot. */
const learnersWithStandbysMax = 4;
/** A learner may be promoted once it has this fraction of the leader's log. */
const readyLearnerShare = 0.9;

/** @throws EtcdServerError "badMemberUrls" */
export function checkPeerUrls(peerUrls: readonly string[]): void {
  if (peerUrls.length === 0 || !peerUrls.every(isPeerUrl)) throw new EtcdServerError({ code: "badMemberUrls" });
}

function isPeerUrl(text: string): boolean {
  const url = URL.parse(text);
  // etcd requires an explicit port, but `URL.port` is empty for a default port, so check the string.
  const explicitPort = /^https?:\/\/(\[[^\]]+\]|[^/:]+):\d+\/?$/.test(text);
  return url !== null && explicitPort && (url.protocol === "http:" || url.protocol === "https:");
}

/**
 * @param replacedId a voter that may be down because the new member will replace it, or 0n for none
 * @throws EtcdServerError "notEnoughStartedMembers" | "unhealthyCluster" | "memberExists" | "peerUrlsExist" |
 * "tooManyLearners" | "memberNotFound"
 */
export function checkAdd(
  view: ClusterView,
  member: StoreMember,
  replacedId: bigint,
  { besideStandbys = false, isStandby = false } = {},
): void {
  const voters = votersOf(view);
  const started = voters.filter(isStarted).length;
  // Without this exception, a single-member cluster could never add a second voter.
  const isSecond = started === 1 && voters.length === 1;
  if (!member.isLearner && !isSecond && started < quorumOf(voters.length + 1)) fail("notEnoughStartedMembers");
  if (replacedId !== 0n) memberOf(view, replacedId);
  const isHealthy = voters.every(({ id }) => id === replacedId || isUp(view, id));
  if (!isHealthy && !(member.isLearner && isStandby)) fail("unhealthyCluster");
  // Check URLs first. The id derives from the URLs and the current second, so a quick repeat also duplicates the id.
  if (sharesUrl(view.members, member)) fail("peerUrlsExist");
  if (view.isRemoved(member.id) || view.members.some(({ id }) => id === member.id)) fail("memberExists");
  const learners = view.members.filter(({ isLearner }) => isLearner);
  // A single voter tolerates no failure until it has two more, so those may join together.
  const joiningMax = voters.length === 1 ? 2 : 1;
  const mayJoin = learners.filter((learner) => !isStarted(learner)).length < joiningMax;
  const limit = besideStandbys && mayJoin ? learnersWithStandbysMax : learnersMax;
  if (member.isLearner && learners.length >= limit) fail("tooManyLearners");
}

/** @throws EtcdServerError "memberNotFound" | "notEnoughStartedMembers" | "unhealthyCluster" */
export function checkRemove(view: ClusterView, id: bigint): void {
  const member = memberOf(view, id);
  if (member.isLearner) return;
  const rest = votersOf(view).filter((voter) => voter.id !== id);
  if (rest.length === 0 || rest.filter(isStarted).length < quorumOf(rest.length)) fail("notEnoughStartedMembers");
  // Removing a member that is down cannot reduce the active quorum.
  if (!isUp(view, id)) return;
  if (rest.filter((voter) => isUp(view, voter.id)).length < quorumOf(rest.length)) fail("unhealthyCluster");
}

/** @throws EtcdServerError "memberNotFound" | "memberNotLearner" | "learnerNotReady" | "notEnoughStartedMembers" */
export function checkPromote(view: ClusterView, id: bigint): void {
  const member = memberOf(view, id);
  if (!member.isLearner) fail("memberNotLearner");
  if (view.match(id) < view.match(view.self) * readyLearnerShare) fail("learnerNotReady");
  const voters = votersOf(view);
  if (voters.filter(isStarted).length + 1 < quorumOf(voters.length + 1)) fail("notEnoughStartedMembers");
}

/** @throws EtcdServerError "memberNotFound" | "peerUrlsExist" */
export function checkUpdate(view: ClusterView, id: bigint, peerUrls: readonly string[]): void {
  const others = view.members.filter((member) => member.id !== id);
  memberOf(view, id);
  if (sharesUrl(others, { peerUrls })) fail("peerUrlsExist");
}

/**
 * Checks the atomic replacement of a voter by a learner, which uses a joint configuration.
 * @throws EtcdServerError as `checkPromote` and, for the voter, `checkRemove`
 */
export function checkReplace(view: ClusterView, learnerId: bigint, removedId: bigint): void {
  checkPromote(view, learnerId);
  memberOf(view, removedId);
  const after = view.members
    .filter(({ id }) => id !== removedId)
    .map((member) => (member.id === learnerId ? { ...member, isLearner: false } : member));
  const voters = after.filter(({ isLearner }) => !isLearner);
  if (voters.filter(isStarted).length < quorumOf(voters.length)) fail("notEnoughStartedMembers");
  // Both halves of the joint configuration need a quorum.
  for (const half of [votersOf(view), voters]) {
    if (half.filter(({ id }) => isUp(view, id)).length < quorumOf(half.length)) fail("unhealthyCluster");
  }
}

function votersOf({ members }: ClusterView): readonly StoreMember[] {
  return members.filter(({ isLearner }) => !isLearner);
}

/** A member publishes its name once it has started. */
function isStarted({ name }: StoreMember): boolean {
  return name !== "";
}

function isUp(view: ClusterView, id: bigint): boolean {
  return id === view.self || view.isConnected(id);
}

function memberOf(view: ClusterView, id: bigint): StoreMember {
  const member = view.members.find((candidate) => candidate.id === id);
  if (member === undefined) throw new EtcdServerError({ code: "memberNotFound", memberId: id });
  return member;
}

function sharesUrl(members: readonly StoreMember[], { peerUrls }: Pick<StoreMember, "peerUrls">): boolean {
  return members.some((other) => other.peerUrls.some((url) => peerUrls.includes(url)));
}

function quorumOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

function fail(
  code:
    | "notEnoughStartedMembers"
    | "unhealthyCluster"
    | "memberExists"
    | "peerUrlsExist"
    | "tooManyLearners"
    | "memberNotLearner"
    | "learnerNotReady",
): never {
  throw new EtcdServerError({ code });
}
