// The members as each describes itself on its etcd port, and what their states mean for the cluster.
import { connectEtcd, GrpcError, grpcCodes, type EtcdClient } from "@triarch/etcd-grpc";
import type { ClientTls } from "@triarch/host-files";
import type { ServerEndpoint } from "@triarch/plans";
import { messageOf } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import type { ProblemSubject, StatusProblem } from "../cluster/problem.ts";

export const responseTimeoutMs = 2_000;

export interface MemberStatus {
  readonly name: string;
  /** Hexadecimal, as etcdctl shows it; empty while unreachable. */
  readonly id: string;
  /** The id of the store that it belongs to, in hexadecimal; empty while unreachable. */
  readonly storeId: string;
  /** Null unless the member runs on this machine. */
  readonly pid: number | null;
  readonly role: "leader" | "follower" | "learner" | "unreachable";
  readonly term: number;
  readonly revision: number;
  readonly appliedIndex: number;
  /** Entries behind the most up-to-date member. */
  readonly lag: number;
  readonly apiUrl: string;
  readonly etcdUrl: string;
  /** Alarms and disk problems that the member reports, or why it is unreachable. */
  readonly errors: readonly string[];
  /** To the members that it is connected to, by name. Null if its release does not measure them, and absent if unknown. */
  readonly roundTripsMs?: Readonly<Record<string, number>> | null | undefined;
}

interface QueryOptions {
  readonly pidOf?: (name: string) => number | undefined;
  readonly timeoutMs?: number;
}

/** The first finds the successor of a leader that hangs, and the second a leader that is only slow. */
const confirmationTimeoutsMs = [responseTimeoutMs, 2 * responseTimeoutMs];

/**
 * Queries the members again, for at most 6 s, until a leader and most of them respond. One slow response is not a lost
 * quorum, and a leader that has just lost its quorum has yet to step down.
 */
export async function confirmQuorum(
  first: readonly MemberStatus[],
  query: (timeoutMs: number) => Promise<readonly MemberStatus[]>,
): Promise<readonly MemberStatus[]> {
  let members = first;
  for (const timeoutMs of confirmationTimeoutsMs) if (!showsQuorum(members)) members = await query(timeoutMs);
  return members;
}

function showsQuorum(members: readonly MemberStatus[]): boolean {
  const voters = members.filter(({ role }) => role !== "learner");
  const responding = voters.filter(({ role }) => role !== "unreachable");
  return responding.some(({ role }) => role === "leader") && 2 * responding.length > voters.length;
}

/** Queries every server in parallel. */
export async function queryMembers(
  platform: Platform,
  servers: readonly ServerEndpoint[],
  tls: ClientTls,
  { pidOf = () => undefined, timeoutMs = responseTimeoutMs }: QueryOptions = {},
): Promise<readonly MemberStatus[]> {
  const responses = await Promise.all(
    servers.map(async (server) => {
      const client = connectEtcd({ url: server.etcdUrl, tls, timeoutMs }, { platform });
      const [status, peers] = await Promise.all([client.status().catch(messageOf), queryRoundTrips(client)]);
      await client.close();
      return { server, status, peers };
    }),
  );
  const lastIndex = Math.max(0, ...responses.map(({ status }) => (typeof status === "string" ? 0 : status.raftIndex)));
  const namesOf = (id: bigint): string[] =>
    responses.flatMap(({ server, status }) =>
      typeof status !== "string" && status.header?.memberId === id ? [server.name] : [],
    );
  const byName = (peers: Peers): Record<string, number> =>
    Object.fromEntries(
      peers.flatMap(({ memberId, microseconds }) => namesOf(memberId).map((name) => [name, microseconds / 1_000])),
    );
  return responses.map(({ server: { name, apiUrl, etcdUrl }, status, peers }) => {
    const known = { name, pid: pidOf(name) ?? null, apiUrl, etcdUrl };
    if (typeof status === "string")
      return {
        ...known,
        id: "",
        storeId: "",
        role: "unreachable",
        term: 0,
        revision: 0,
        appliedIndex: 0,
        lag: 0,
        errors: [status],
      };
    const memberId = status.header?.memberId ?? 0n;
    return {
      ...known,
      id: memberId.toString(16),
      storeId: status.header?.clusterId.toString(16) ?? "",
      role: status.isLearner ? "learner" : status.leader === memberId ? "leader" : "follower",
      term: status.raftTerm,
      revision: status.header?.revision ?? 0,
      appliedIndex: status.raftAppliedIndex,
      lag: Math.max(0, lastIndex - status.raftAppliedIndex),
      errors: status.errors,
      roundTripsMs: peers && byName(peers),
    };
  });
}

type Peers = Awaited<ReturnType<EtcdClient["roundTrips"]>>["peers"];

/** @returns null if the member does not serve the call */
function queryRoundTrips(client: EtcdClient): Promise<Peers | null | undefined> {
  return client.roundTrips().then(
    ({ peers }) => peers,
    (error: unknown) => (error instanceof GrpcError && error.code === grpcCodes.unimplemented ? null : undefined),
  );
}

const spaceProblem =
  "NOSPACE: the database has reached its quota, and rejects writes that add data. Delete objects or namespaces, " +
  "then wait for automatic compaction or run `etcdctl compact REVISION` with the current revision. " +
  "The alarm clears by itself below 90% of the quota. Alternatively, restart with a larger --quota-backend-bytes " +
  "(store.quotaBytes in a bare API server's configuration).";

/** etcd's Status reports alarms only as text. */
function isSpaceAlarm(error: string): boolean {
  return /^memberID:\d+ alarm:NOSPACE$/.test(error);
}

/** The state of the quorum comes first. */
export function memberProblems(
  members: readonly Pick<MemberStatus, "name" | "role" | "errors">[],
): readonly StatusProblem[] {
  const problem = (subject: ProblemSubject, message: string): StatusProblem => ({ code: "member", subject, message });
  const hasLeader = members.some(({ role }) => role === "leader");
  const lines = members.flatMap(({ name, role, errors }) =>
    errors
      .filter((error) => !isSpaceAlarm(error))
      .map((error) => {
        const diskFull = /disk full.*/.exec(error)?.[0];
        const subject = `machine/${name}` as const;
        if (diskFull !== undefined)
          return problem(subject, `${name}: ${diskFull}; it recovers by itself when space is freed`);
        if (role !== "unreachable") return problem(subject, `${name}: ${error}`);
        const remedy = `start it, or run \`triarch member remove ${name}\` if it is gone for good`;
        // No member can be removed without a quorum.
        return { ...problem(subject, `${name} is unreachable: ${error}`), ...(hasLeader && { remedy }) };
      }),
  );
  if (members.some(({ errors }) => errors.some(isSpaceAlarm))) lines.push(problem("store", spaceProblem));
  const voters = members.filter(({ role }) => role !== "learner");
  const down = voters.filter(({ role }) => role === "unreachable").map(({ name }) => name);
  const needed = Math.floor(voters.length / 2) + 1;
  const reachable = voters.length - down.length;
  if (hasLeader) return lines;
  if (reachable >= needed)
    return [
      problem("quorum", "no leader: an election is in progress, or the members cannot reach each other's peer ports"),
      ...lines,
    ];
  return [
    problem(
      "quorum",
      `quorum is lost: ${reachable} of ${voters.length} voting members are reachable and ${needed} must be. ` +
        `The API is unavailable; running pods continue. Start or reconnect ${down.join(", ")}. ` +
        "If they are gone for good, stop triarch on a server that has its data, and run `triarch recover` there. If no server has, run `triarch snapshot restore`.",
    ),
    ...lines,
  ];
}
