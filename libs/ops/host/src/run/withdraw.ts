// Takes a server out of the store again when its first join fails.
import { expectedStoreId } from "@triarch/plans";
import { OperationError } from "@triarch/reporting";
import { changeMember, readQuorum } from "../reconcile/store-members.ts";
import type { InstalledHost } from "../installed/installed-host.ts";

/** Removes this server if it is still a learner. @returns false if it votes, in which case its data must be kept */
export async function withdrawLearner({ platform, desired, topology }: InstalledHost): Promise<boolean> {
  const { peerUrl, etcdUrl } = desired.endpoint;
  const others = desired.servers.map((server) => server.etcdUrl).filter((url) => url !== etcdUrl);
  const { found } = await readQuorum(platform, topology, others, expectedStoreId(desired));
  if (found === undefined) throw new OperationError("noQuorum", "the other servers have no quorum");
  const member = found.quorum.members.find((candidate) => candidate.peerUrl === peerUrl);
  if (member?.isLearner === false) return false;
  if (member !== undefined)
    await changeMember(platform, topology, found.etcdUrl, { kind: "remove-member", id: member.id }, peerUrl);
  return true;
}
