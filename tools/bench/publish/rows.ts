// The rows of the tables in docs/reference/performance.md. A table's key is the name in its marker.
import type { Part } from "./published-set.ts";

export interface Row {
  readonly label: string;
  readonly part: Part;
  /** Its name in the saved runs. */
  readonly measure: string;
  /** A `rate` is worst when it is lowest, and the others when they are highest. `seconds` are saved as milliseconds. */
  readonly kind: "cost" | "seconds" | "rate";
}

const rowOf =
  (kind: Row["kind"]) =>
  (label: string, part: Part, measure: string): Row => ({ label, part, measure, kind });
const [cost, seconds, rate] = [rowOf("cost"), rowOf("seconds"), rowOf("rate")];

export const writeGap = "longest write gap";
export const controllersAct = "time until controllers act";

/** The README repeats these. */
export const headlines = {
  virtualIp: seconds("writes resume", "virtual-ip", `server-loss: ${writeGap}`),
  service: seconds(
    "no more Service requests fail",
    "machine-loss",
    "machine-loss: time until the Service avoids the machine",
  ),
  deployment: seconds("the Deployment is whole", "machine-loss", "machine-loss: time until the Deployment is whole"),
  statefulSet: seconds(
    "the StatefulSet's pod is ready elsewhere",
    "machine-loss",
    "machine-loss: time until the StatefulSet has moved",
  ),
  postgresql: seconds("PostgreSQL with synchronous replicas", "postgresql", "synchronous, ms"),
  backupLag: seconds("lag, s", "backup", "lag under load, ms"),
};

export interface RowTable {
  /** Of the first column. */
  readonly heading: string;
  readonly rows: readonly Row[];
}

const tableOf = (heading: string, ...rows: Row[]): RowTable => ({ heading, rows });

export const rowTables: Readonly<Record<string, RowTable>> = {
  "virtual-ip": tableOf(
    "seconds until",
    headlines.virtualIp,
    seconds("controllers act", "virtual-ip", `server-loss: ${controllersAct}`),
  ),
  "machine-loss": tableOf("seconds until", headlines.service, headlines.deployment, headlines.statefulSet),
  recipes: tableOf(
    "seconds without writes",
    headlines.postgresql,
    seconds("PostgreSQL with asynchronous replicas, fenced in place", "postgresql", "fenced in place, ms"),
    seconds("one pod on SeaweedFS", "replicated-storage", "one pod on SeaweedFS, ms"),
  ),
  forecast: tableOf(
    "seconds for",
    seconds("10 nodes and 300 pods", "forecast", "10 nodes and 300 pods, ms"),
    seconds("100 nodes and 3,000 pods", "forecast", "100 nodes and 3000 pods, ms"),
  ),
  "large-cluster": tableOf(
    "seconds until",
    seconds("controllers act after `server-loss`", "large-cluster", `server-loss: ${controllersAct}`),
    seconds("writes resume after `leader-kill`", "large-cluster", `leader-kill: ${writeGap}`),
    seconds("the killed API server is ready again", "large-cluster", "leader-kill: recovery after healing"),
  ),
  "member-start": tableOf(
    "seconds to start with",
    seconds("100,000 keys", "member-start", "start with 100,000 keys of 1 kB, ms"),
    seconds("1,000,000 keys", "member-start-large", "start with 1,000,000 keys of 1 kB, ms"),
  ),
  restore: tableOf(
    "seconds until",
    seconds("100,000 are listed", "restore", "100,000 objects are listed, ms"),
    seconds("100,000 are cached", "restore", "100,000 objects are in the watch cache, ms"),
    seconds("1,000,000 are listed", "restore-large", "1,000,000 objects are listed, ms"),
    seconds("1,000,000 are cached", "restore-large", "1,000,000 objects are in the watch cache, ms"),
  ),
  backup: tableOf(
    "backup",
    headlines.backupLag,
    rate("updates/s with the backup", "backup", "updates/s with the archive"),
    rate("updates/s without it", "backup", "updates/s without the archive"),
    rate("changes replayed/s", "backup", "replay, changes/s"),
  ),
  throughput: tableOf(
    "per second",
    rate("puts, 1 client", "store", "put 256 B, 1 client: per second"),
    rate("puts, 64 clients", "store", "put 256 B, 64 clients: per second"),
    rate("linearizable reads, 64 clients", "store", "linearizable read, 64 clients: per second"),
    rate("ConfigMap creates, 1 client", "api", "ConfigMap created, 1 connection: per second"),
    rate("ConfigMap creates, 63 clients", "api", "ConfigMap created, 63 connections: per second"),
    rate("ConfigMap reads, 63 clients", "api", "ConfigMap read, 63 connections: per second"),
    rate("informer starts, 1 client", "client-go", "informer started on 2,000 pods, 1 client: per second"),
    rate("Lease renewals, 63 clients", "client-go", "Lease renewed, 63 clients: per second"),
  ),
  floors: tableOf(
    "floor",
    cost("`fdatasync`, ms", "store", "fdatasync, ms"),
    cost("TLS round trip, ms", "store", "TLS round trip, ms"),
    rate("store reads/s from `node:http2`", "store", "linearizable read, 64 clients: bare Node, per second"),
    rate("API reads/s from `node:https`", "api", "ConfigMap read, 63 connections: bare Node, per second"),
  ),
  scheduler: tableOf(
    "pods bound per second",
    rate("one Deployment of 1,500", "scheduler", "one Deployment of 1500: pods/s"),
    rate("50 constrained Deployments of 30", "scheduler", "50 constrained Deployments of 30: pods/s"),
  ),
  controllers: tableOf(
    "pods per second",
    rate("created for a Deployment of 3,000", "controllers", "Deployment of 3000, pods/s"),
    rate("created for a Job of 1,000", "controllers", "Job of 1000, pods/s"),
    rate("garbage-collected", "controllers", "garbage collection, pods/s"),
  ),
  "pod-start": tableOf(
    "milliseconds",
    cost("a pod on Docker", "pod-start", "podMs"),
    cost("a pod on containerd", "pod-start", "criPodMs"),
    cost("`docker run` of a sandbox and a container", "pod-start", "bothMs"),
  ),
  idle: tableOf(
    "resource",
    cost("CPU, ms/s", "idle", "triarch: CPU, ms/s"),
    cost("written, MB/min", "idle", "triarch: written, MB/min"),
    cost("memory (PSS), MiB", "idle", "triarch: PSS, MiB"),
  ),
  "idle-installed": tableOf(
    "resource",
    cost("CPU, ms/s", "idle-installed", "installed servers: CPU, ms/s"),
    cost("written, MB/min", "idle-installed", "installed servers: written, MB/min"),
    cost("memory (PSS), MiB", "idle-installed", "installed servers: PSS, MiB"),
  ),
  memory: tableOf(
    "MB",
    cost("empty", "memory", "m1, written: idle, MB"),
    cost("after writing 400 MB", "memory", "m1, written: now, MB"),
    cost("after a restart", "memory", "m1, restarted: now, MB"),
  ),
  envtest: tableOf(
    "seconds to start",
    seconds("`triarch envtest`", "envtest", "triarch envtest: start, ms"),
    seconds("with `--controllers`", "envtest", "triarch envtest --controllers: start, ms"),
  ),
};
