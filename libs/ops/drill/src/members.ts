// Observes the members during a drill: their roles over time, their readiness, and when they saw an election end.
import { setTimeout as delay } from "node:timers/promises";
import { Client } from "undici";
import type { ClusterConnection } from "@triarch/cluster-api";
import type { Clock } from "@triarch/base";
import { connectEtcd } from "@triarch/etcd-grpc";
import type { ClientTls } from "@triarch/host-files";
import type { ServerEndpoint } from "@triarch/plans";
import { systemPlatform } from "@triarch/platform";
import type { Role, RoleChange } from "./report.ts";

const pollMs = 100;
const timeoutMs = 1_000;

export class MemberObserver {
  readonly changes: RoleChange[] = [];
  readonly #access: ClusterConnection;
  readonly #clock: Clock;
  readonly #roles = new Map<string, Role>();
  readonly #polling: Promise<unknown>;
  #closed = false;

  constructor(access: ClusterConnection, clock: Clock) {
    this.#access = access;
    this.#clock = clock;
    this.#polling = Promise.all(access.servers.map((server) => this.#poll(server)));
  }

  withRole(role: Role): ServerEndpoint[] {
    return this.#access.servers.filter(({ name }) => this.#roles.get(name) === role);
  }

  /** Whether one member leads, all others follow, and each serves a linearizable read and is ready. */
  async allReady(): Promise<boolean> {
    const { servers, etcdTls } = this.#access;
    if (this.withRole("leader").length !== 1 || this.withRole("follower").length !== servers.length - 1) return false;
    const adminTls = await this.#access.adminTls();
    await Promise.all(
      servers.flatMap(({ apiUrl, etcdUrl }) => [get(apiUrl, "/readyz", adminTls), get(etcdUrl, "/readyz", etcdTls)]),
    );
    return true;
  }

  /** When `server` learned of the current leader, by its own clock. */
  async leaderChangedAtMs(server: ServerEndpoint): Promise<number | undefined> {
    const { content: metrics } = await get(server.etcdUrl, "/metrics", this.#access.etcdTls);
    const seconds = /^triarch_raft_leader_change_timestamp_seconds (\S+)/m.exec(metrics)?.[1];
    return seconds === undefined ? undefined : Number(seconds) * 1000;
  }

  /** The time by `server`'s own clock, to the second. @throws Error unless it is ready */
  async clockMs({ apiUrl }: ServerEndpoint): Promise<number> {
    return Date.parse((await get(apiUrl, "/readyz", await this.#access.adminTls())).date);
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#polling;
  }

  async #poll({ name, etcdUrl }: ServerEndpoint): Promise<void> {
    while (!this.#closed) {
      const tls = this.#access.etcdTls;
      const client = connectEtcd({ url: etcdUrl, tls, timeoutMs }, { platform: systemPlatform });
      let sentAtMs = this.#clock.nowMs();
      try {
        for (; !this.#closed && tls === this.#access.etcdTls; sentAtMs = this.#clock.nowMs()) {
          const { leader, header, isLearner } = await client.status();
          const role = leader === 0n ? "no leader" : leader === header?.memberId ? "leader" : "follower";
          this.#observe(name, isLearner ? "learner" : role, this.#clock.nowMs());
          await delay(pollMs);
        }
      } catch {
        this.#observe(name, "unreachable", sentAtMs);
        await delay(pollMs);
      } finally {
        await client.close();
      }
    }
  }

  #observe(member: string, role: Role, atMs: number): void {
    if (this.#roles.get(member) !== role) this.changes.push({ member, role, atMs });
    this.#roles.set(member, role);
  }
}

export async function get(origin: string, path: string, tls: ClientTls): Promise<{ content: string; date: string }> {
  const client = new Client(origin, {
    connect: { ca: tls.caPem, cert: tls.certificatePem, key: tls.keyPem, timeout: 5_000 },
  });
  try {
    const { statusCode, headers, body } = await client.request({
      method: "GET",
      path,
      signal: AbortSignal.timeout(5_000),
    });
    const content = await body.text();
    if (statusCode !== 200) throw new Error(`${origin}${path} returned ${statusCode}`);
    return { content, date: String(headers["date"]) };
  } finally {
    await client.destroy();
  }
}
