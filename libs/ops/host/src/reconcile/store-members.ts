// Reads and changes the store's members through the etcd ports. Agents never load this module.
import { isLearnerLimit, MemberAccess } from "@triarch/cluster-api";
import type { EtcdClient } from "@triarch/etcd-grpc";
import { etcdTls, type Topology } from "@triarch/host-files";
import { memberEndpoint, typedSettings, type HostAction, type Quorum } from "@triarch/plans";
import { messageOf, OperationError } from "@triarch/reporting";
import { perPlatform, type Platform } from "@triarch/platform";
import { MemberConnections } from "./member-connections.ts";

const connectionsOf = perPlatform((platform) => new MemberConnections(platform));

export interface QuorumRead {
  readonly found: { readonly quorum: Quorum; readonly etcdUrl: string } | undefined;
  /** Why each member before it was of no use. */
  readonly failures: readonly string[];
}

/** The members, from the first of `etcdUrls` that has a quorum of the wanted store. */
export async function readQuorum(
  platform: Platform,
  topology: Topology,
  etcdUrls: readonly string[],
  storeId: string | undefined,
): Promise<QuorumRead> {
  const failures: string[] = [];
  for (const etcdUrl of etcdUrls) {
    try {
      const quorum = await withClient(platform, topology, etcdUrl, (client) => quorumAt(client, topology));
      if (quorum.storeId === (storeId ?? quorum.storeId)) return { found: { quorum, etcdUrl }, failures };
      failures.push(`${etcdUrl} has the store ${quorum.storeId}`);
    } catch (error) {
      failures.push(`${etcdUrl}: ${messageOf(error)}`);
    }
  }
  return { found: undefined, failures };
}

async function quorumAt(client: EtcdClient, topology: Topology): Promise<Quorum> {
  const { header, members } = await client.memberList();
  const { leader } = await client.status();
  const started = members.filter(({ name, clientUrls }) => name !== "" && clientUrls.length > 0);
  const { port } = typedSettings(topology.settings);
  const endpointOf = (member: (typeof members)[number]) => memberEndpoint(member, port);
  const servers = started.filter(({ isLearner }) => !isLearner).map(endpointOf);
  return {
    storeId: (header?.clusterId ?? 0n).toString(16),
    leaderId: leader.toString(16),
    members: members.map(({ id, name, isLearner, peerUrls: [peerUrl = ""] }) => ({
      id: id.toString(16),
      name,
      isLearner,
      peerUrl,
    })),
    servers: servers.sort((left, right) => (left.name < right.name ? -1 : 1)),
    learners: started.filter(({ isLearner }) => isLearner).map(endpointOf),
  };
}

/** Entries by which a learner is behind a voter. Undefined if it does not respond, or has no state yet. */
export async function learnerLag(
  platform: Platform,
  topology: Topology,
  urls: { learner: string; voter: string },
): Promise<number | undefined> {
  const statusAt = (url: string) =>
    withClient(platform, topology, url, (client) => client.status()).catch(() => undefined);
  const [learner, voter] = await Promise.all([statusAt(urls.learner), statusAt(urls.voter)]);
  if (learner === undefined || voter === undefined || learner.raftAppliedIndex === 0) return undefined;
  return Math.max(0, voter.raftIndex - learner.raftAppliedIndex);
}

export function exchangeHistoryMark(platform: Platform, topology: Topology, etcdUrl: string, mark: Uint8Array) {
  return withClient(platform, topology, etcdUrl, (client) => client.exchangeMark(mark));
}

export type MemberAction = Extract<HostAction, { kind: "add-learner" | "promote" | "remove-member" | "update-member" }>;

/** @param etcdUrl of the member whose quorum the plan saw, so that the change cannot reach another store */
export async function changeMember(
  platform: Platform,
  topology: Topology,
  etcdUrl: string,
  action: MemberAction,
  peerUrl: string,
  { staysLearner = false } = {},
): Promise<void> {
  // The learners of a local cluster are promoted by hand, and never replace a voter.
  const standing = topology.isLocal ? {} : { besideStandbys: true, isStandby: staysLearner };
  const learner = { peerUrls: [peerUrl], isLearner: true, ...standing };
  const access = new MemberAccess([etcdUrl], await etcdTls(topology.paths, { platform }), { platform });
  if (action.kind === "add-learner") {
    return void (await access.request((client) => client.memberAdd(learner)).catch(rethrowJoinError));
  }
  await access.request(async (client) => {
    const id = BigInt(`0x${action.id}`);
    if (action.kind === "promote") return client.memberPromote(id);
    return action.kind === "update-member"
      ? client.memberUpdate(id, [action.peerUrl ?? peerUrl])
      : client.memberRemove(id);
  });
}

/** Servers that start together join in turn. The usual remedy, to remove the other learner, would undo its join. */
export function rethrowJoinError(error: unknown): never {
  if (!isLearnerLimit(error)) throw error;
  const remedy = "servers join one at a time, and `triarch member list` shows the learner";
  throw new OperationError("unavailable", "another server is joining", { remedy, cause: error });
}

async function withClient<T>(
  platform: Platform,
  { paths }: Topology,
  url: string,
  call: (client: EtcdClient) => Promise<T>,
): Promise<T> {
  return connectionsOf(platform).use(url, await etcdTls(paths, { platform }), call);
}
