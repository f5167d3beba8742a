// Transfers the leadership of the store.
import { findMember, type ClusterView, type MemberAccess, type MemberView } from "@triarch/cluster-api";
import { OperationError } from "@triarch/reporting";

/** @param nameOrId the next leader; absent: the most up-to-date follower */
export async function transferLeadership(
  access: MemberAccess,
  nameOrId: string | undefined,
): Promise<{ readonly leader: MemberView; readonly target: MemberView }> {
  const view = await access.view();
  const leader = view.members.find(({ role }) => role === "leader");
  if (leader === undefined)
    throw new OperationError("noQuorum", "the cluster has no leader", { remedy: "see `triarch member list`" });
  const target = nameOrId === undefined ? furthestFollower(view) : findMember(view, nameOrId);
  if (target.role === "learner" || target.role === "unstarted") {
    throw new OperationError("notVoter", `${target.name} does not vote, so it cannot lead`, {
      remedy: "promote it first",
    });
  }
  if (target.id !== leader.id) {
    await access.requestAt(leader.clientUrls[0] ?? "", (client) => client.moveLeader(target.id));
  }
  return { leader, target };
}

function furthestFollower({ members }: ClusterView): MemberView {
  const followers = members.filter(({ role }) => role === "follower");
  const [best] = followers.sort((left, right) => (left.lag ?? 0) - (right.lag ?? 0));
  if (best === undefined) throw new OperationError("unavailable", "no other voting member is reachable");
  return best;
}
