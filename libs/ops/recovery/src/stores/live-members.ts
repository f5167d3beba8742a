// The running members of a cluster, through their etcd ports.
import type { ClusterConnection } from "@triarch/cluster-api";
import { writeChunks, type WriteLimits } from "@triarch/backups";
import { utf8 } from "@triarch/base";
import { connectEtcd, type EtcdClient } from "@triarch/etcd-grpc";
import type { StatusResponse } from "@triarch/etcd-proto";
import type { ServerEndpoint } from "@triarch/plans";
import { OperationError } from "@triarch/reporting";

export interface LiveMember extends ServerEndpoint {
  readonly status: StatusResponse;
}

/** Connects for the duration of `work`. */
export function withMember<T>(
  { platform, etcdTls }: ClusterConnection,
  { etcdUrl }: ServerEndpoint,
  work: (client: EtcdClient) => Promise<T>,
): Promise<T> {
  const client = connectEtcd({ url: etcdUrl, tls: etcdTls }, { platform });
  return work(client).finally(() => client.close());
}

/** The members that respond: the leader first, then by applied index. */
export async function liveMembers(access: ClusterConnection): Promise<readonly LiveMember[]> {
  const results = await Promise.allSettled(
    access.servers.map(async (server) => ({
      ...server,
      status: await withMember(access, server, (client) => client.status()),
    })),
  );
  const leads = ({ status }: LiveMember): number => Number(status.leader === status.header?.memberId);
  return results
    .flatMap((result) => (result.status === "fulfilled" ? [result.value] : []))
    .sort((left, right) => leads(right) - leads(left) || right.status.raftAppliedIndex - left.status.raftAppliedIndex);
}

/** @throws OperationError if no member responds */
export async function newestMember(access: ClusterConnection): Promise<LiveMember> {
  const [member] = await liveMembers(access);
  if (member !== undefined) return member;
  const urls = access.servers.map(({ etcdUrl }) => etcdUrl).join(", ");
  throw new OperationError("unavailable", `no member responds at ${urls}`, {
    remedy: "is the cluster running, and is its etcd port open to this machine? see `triarch status`",
  });
}

/** A member that has a quorum. The linearizable read outlasts an election; a leader without a quorum steps down meanwhile. */
export async function memberWithQuorum(access: ClusterConnection): Promise<ServerEndpoint | undefined> {
  const probes = access.servers.map((server) =>
    withMember(access, server, async (client) => {
      await client.range({ key: utf8("health") }).catch(async (error: unknown) => {
        // Alarms and authentication also fail the read.
        if ((await client.status()).leader === 0n) throw error;
      });
      return server;
    }),
  );
  return Promise.any(probes).catch(() => undefined);
}

/** Streams a member's applied state into a file; needs no quorum. @returns its size */
export function downloadSnapshot(
  access: ClusterConnection,
  member: ServerEndpoint,
  file: string,
  limits: WriteLimits,
): Promise<number> {
  return withMember(access, member, (client) =>
    writeChunks(file, client.snapshot(limits.signal), { ...limits, platform: access.platform }),
  );
}
