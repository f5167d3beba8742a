// Metrics under the names that existing etcd dashboards and alerts use. The store adds its own metrics, such as WAL
// sync duration, to the same registry.
import type { Socket } from "node:net";
import type { EtcdServer } from "@triarch/etcd-server";
import { Counter, Gauge, type Registry } from "@triarch/telemetry";
import { CallMetrics } from "./call-metrics.ts";
import type { Method } from "./grpc-server.ts";

export interface EtcdMetrics {
  callStarted(path: string): void;
  callFinished(path: string, code: number, seconds: number): void;
  healthChecked(healthy: boolean): void;
  socketOpened(socket: Socket): void;
  close(): void;
}

export function etcdMetrics(
  server: EtcdServer,
  registry: Registry,
  version: string,
  methods: ReadonlyMap<string, Method>,
): EtcdMetrics {
  const registers = [registry];
  const calls = new CallMetrics(registry, methods);
  const counter = (name: string, help: string): Counter => new Counter({ name, help, registers });
  const healthy = counter("etcd_server_health_success", "successful health checks");
  const unhealthy = counter("etcd_server_health_failures", "failed health checks");
  const leaderChanges = counter("etcd_server_leader_changes_seen_total", "leader changes seen by this member");
  const received = counter("etcd_network_client_grpc_received_bytes_total", "bytes from clients of this port");
  const sent = counter("etcd_network_client_grpc_sent_bytes_total", "bytes to clients of this port");
  registerGauges(server, registers, version);
  const leaderChangedAt = new Gauge({
    name: "triarch_raft_leader_change_timestamp_seconds",
    help: "when this member last learned of a new leader",
    registers,
  });
  const stop = server.onLeaderChange((leader) => {
    if (leader === 0n) return;
    leaderChanges.inc();
    leaderChangedAt.setToCurrentTime();
  });
  return {
    callStarted: (path) => calls.started(path),
    callFinished: (path, code, seconds) => calls.finished(path, code, seconds),
    healthChecked: (isHealthy) => (isHealthy ? healthy : unhealthy).inc(),
    socketOpened(socket) {
      socket.once("close", () => {
        received.inc(socket.bytesRead);
        sent.inc(socket.bytesWritten);
      });
    },
    close: stop,
  };
}

/** These gauges are read when the registry is scraped, so they cost nothing in between. */
function registerGauges(server: EtcdServer, registers: Registry[], version: string): void {
  const gauge = (name: string, help: string, value: () => number | Promise<number>): void => {
    const made: Gauge = new Gauge({
      name,
      help,
      registers,
      collect: async () => made.set(await value()),
    });
  };
  const now = (): ReturnType<EtcdServer["storeStatus"]> => server.storeStatus();
  gauge("etcd_server_has_leader", "1: this member knows a leader", () => (server.leaderId() === 0n ? 0 : 1));
  gauge("etcd_server_is_leader", "1: this member leads", () => (now().role === "leader" ? 1 : 0));
  gauge("etcd_server_is_learner", "1: this member has no vote", () => (server.isLearner() ? 1 : 0));
  gauge("etcd_server_proposals_committed_total", "the commit index", () => now().commitIndex);
  gauge("etcd_server_proposals_applied_total", "the applied index", () => now().appliedIndex);
  gauge("etcd_debugging_mvcc_current_revision", "the store's revision", () => server.header().revision);
  gauge("etcd_mvcc_db_total_size_in_bytes", "size of the database's files", async () => (await server.status()).dbSize);
  gauge(
    "etcd_mvcc_db_total_size_in_use_in_bytes",
    "size of the database in use",
    async () => (await server.status()).dbSizeInUse,
  );
  gauge(
    "etcd_server_quota_backend_bytes",
    "database size at which writes are rejected",
    async () => (await server.status()).dbSizeQuota,
  );
  const labeled = (name: string, help: string, label: string, value: () => string): void => {
    const made: Gauge = new Gauge({
      name,
      help,
      registers,
      labelNames: [label],
      collect: () => made.set({ [label]: value() }, 1),
    });
  };
  labeled("etcd_server_version", "1 for the version in the label", "server_version", () => version);
  labeled("etcd_server_id", "1 for the member in the label", "server_id", () => now().memberId.toString(16));
}
