// Reads and changes the store's membership through the etcd ports.
import { retry, type RetryPolicy } from "@triarch/base";
import { connectEtcd, GrpcError, grpcCodes, type EtcdClient, type EtcdClientOptions } from "@triarch/etcd-grpc";
import { hasFailed, messageOf, OperationError, type FailureCode } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import { openCluster, type ClusterConnection, type ClusterTarget } from "../admin/admin-access.ts";

export interface AccessOptions extends ClusterTarget {
  /** Comma-separated URLs of etcd ports. Default: those of the target. */
  readonly endpoints?: string;
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
}

export interface MemberView {
  readonly id: bigint;
  /** Empty: it has not started yet. */
  readonly name: string;
  readonly role: "leader" | "follower" | "learner" | "unstarted" | "unreachable";
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  /** Entries behind the most up-to-date member. Undefined if it does not respond. */
  readonly lag: number | undefined;
}

export interface ClusterView {
  readonly clusterId: bigint;
  readonly members: readonly MemberView[];
}

const statusTimeoutMs = 2_000;
/** A membership change may wait for a leader and for the previous change. */
const changeTimeoutMs = 20_000;
/** The removal of the leader is followed by an election. */
const throughElection: RetryPolicy = {
  attemptsMax: 8,
  pauseMs: 250,
  isTransient: (error) => hasFailed(error, "unavailable") || hasFailed(error, "noQuorum"),
};

export class MemberAccess {
  readonly #platform: Platform;
  readonly #endpoints: readonly string[];
  readonly #tls: EtcdClientOptions["tls"];

  constructor(endpoints: readonly string[], tls: EtcdClientOptions["tls"], { platform }: WithPlatform) {
    this.#platform = platform;
    this.#endpoints = endpoints;
    this.#tls = tls;
  }

  static of(this: void, { platform, servers, etcdTls }: ClusterConnection): MemberAccess {
    return new MemberAccess(
      servers.map((server) => server.etcdUrl),
      etcdTls,
      { platform },
    );
  }

  /** @throws OperationError when no cluster or certificate is there */
  static async open(this: void, options: AccessOptions, { platform }: WithPlatform): Promise<MemberAccess> {
    if (options.endpoints === undefined) return MemberAccess.of(await openCluster(options, { platform }));
    const { cacert, cert, key } = options;
    const urls = options.endpoints.split(",").map((text) => text.trim());
    if (cacert === undefined || cert === undefined || key === undefined) {
      throw new OperationError(
        "usage",
        "--endpoints needs --cacert, --cert and --key: the etcd port requires a client certificate",
      );
    }
    const [caPem = "", certificatePem = "", keyPem = ""] = await Promise.all(
      [cacert, cert, key].map((file) => readPem(platform, file)),
    );
    return new MemberAccess(urls, { caPem, certificatePem, keyPem }, { platform });
  }

  /** @throws OperationError when no endpoint responds and has a leader */
  async view(): Promise<ClusterView> {
    const { header, members } = await this.request((client) => client.memberList(), statusTimeoutMs);
    const statuses = await Promise.all(
      members.map(async ({ id, clientUrls }) => {
        const status = await this.#statusAt(clientUrls[0]);
        // A replaced member's successor may respond in its place.
        return status?.header?.memberId === id ? status : undefined;
      }),
    );
    const furthest = Math.max(0, ...statuses.map((status) => status?.raftIndex ?? 0));
    return {
      clusterId: header?.clusterId ?? 0n,
      members: members.map(({ id, name, peerUrls, clientUrls, isLearner }, i) => {
        const status = statuses[i];
        const voting = status === undefined ? "unreachable" : status.leader === id ? "leader" : "follower";
        const role = name === "" ? "unstarted" : isLearner && status !== undefined ? "learner" : voting;
        const lag = status === undefined ? undefined : Math.max(0, furthest - status.raftAppliedIndex);
        return { id, name, role, peerUrls, clientUrls, lag };
      }),
    };
  }

  /** Like `view`, but it waits for a removed member to stop responding and for a new leader. */
  viewAfterChange(): Promise<ClusterView> {
    return retry(() => this.view(), throughElection, this.#platform.timers);
  }

  /** The response can be lost with the member, and then the member list decides. */
  async remove(id: bigint): Promise<void> {
    try {
      await this.request((client) => client.memberRemove(id));
    } catch (error) {
      if (!hasFailed(error, "unavailable")) throw error;
      const view = await this.viewAfterChange().catch(() => undefined);
      if (view === undefined || view.members.some((member) => member.id === id)) throw error;
    }
  }

  /**
   * Sends a request to the first voter that responds. A learner rejects almost everything.
   * @throws OperationError if the request is rejected or no voter responds
   */
  async request<T>(run: (client: EtcdClient) => Promise<T>, timeoutMs = changeTimeoutMs): Promise<T> {
    const skipped: string[] = [];
    for (const url of this.#endpoints) {
      const client = connectEtcd(
        { url, ...(this.#tls === undefined ? {} : { tls: this.#tls }), timeoutMs },
        { platform: this.#platform },
      );
      try {
        // The request is sent once, to the first member that responds to this probe.
        const status = await this.#statusAt(url);
        if (status === undefined || status.isLearner) {
          skipped.push(status === undefined ? url : `${url} (a learner)`);
          continue;
        }
        return await run(client);
      } catch (error) {
        throw operationErrorOf(error);
      } finally {
        await client.close();
      }
    }
    throw new OperationError("unavailable", `no voting member is reachable at ${skipped.join(", ")}`, {
      remedy: "is the cluster running, and is its etcd port open to this machine? see `triarch status`",
    });
  }

  /** Sends a request to this voter only. */
  async requestAt<T>(url: string, run: (client: EtcdClient) => Promise<T>): Promise<T> {
    return new MemberAccess([url], this.#tls, { platform: this.#platform }).request(run);
  }

  async #statusAt(url: string | undefined): Promise<Awaited<ReturnType<EtcdClient["status"]>> | undefined> {
    if (url === undefined) return undefined;
    const tls = this.#tls === undefined ? {} : { tls: this.#tls };
    const client = connectEtcd({ url, ...tls, timeoutMs: statusTimeoutMs }, { platform: this.#platform });
    try {
      return await client.status();
    } catch {
      return undefined; // The member is shown as not responding.
    } finally {
      await client.close();
    }
  }
}

/** By name, or by id as `member list` shows it. @throws OperationError when there is none, or more than one */
export function findMember(view: ClusterView, nameOrId: string): MemberView {
  const found = view.members.filter(({ id, name }) => name === nameOrId || id.toString(16) === nameOrId);
  const [member] = found;
  if (member !== undefined && found.length === 1) return member;
  const known = view.members.map(({ id, name }) => (name === "" ? id.toString(16) : `${name} (${id.toString(16)})`));
  const why = found.length === 0 ? `there is no member ${nameOrId}` : `more than one member is called ${nameOrId}`;
  throw new OperationError("notFound", why, { remedy: `members are ${known.join(", ")}; ids are unique` });
}

const learnerLimit = "too many learner members";

/** etcd's protocol identifies these errors only by their text, so this is the one place that reads it. */
const storeErrors: readonly (readonly [text: string, code: FailureCode, remedy: string])[] = [
  [
    "unhealthy cluster",
    "voterDown",
    "a voting member is down: start it, replace it (`member replace`) or remove it first",
  ],
  [
    "not enough started members",
    "rejected",
    "the change would lose the quorum: start the added members, or add one first",
  ],
  ["in sync with leader", "unavailable", "it is still catching up: try again in a moment"],
  [learnerLimit, "unavailable", "promote or remove the existing learner first"],
  ["Peer URLs already exists", "alreadyExists", "another member has this peer URL: choose another, or remove that one"],
  ["can only promote a learner member", "rejected", "it is already a voter"],
  ["no leader", "noQuorum", "fewer than a majority of the members are running: start the others"],
];

export function isLearnerLimit(error: unknown): boolean {
  return messageOf(error).includes(learnerLimit);
}

function operationErrorOf(error: unknown): unknown {
  if (!(error instanceof GrpcError)) return error;
  const isTransient = error.code === grpcCodes.unavailable || error.code === grpcCodes.deadlineExceeded;
  const [, code = isTransient ? "unavailable" : "rejected", remedy] =
    storeErrors.find(([text]) => error.message.includes(text)) ?? [];
  return new OperationError(code, error.message, { ...(remedy === undefined ? {} : { remedy }), cause: error });
}

async function readPem(platform: Platform, file: string): Promise<string> {
  return platform.files.readFile(file, "utf8").catch((error: unknown) => {
    throw new OperationError("unreadable", `cannot read ${file}: ${messageOf(error)}`, { cause: error });
  });
}
