// Carries out `planBackup` and the scheduled drill, on the server whose member leads. Agents never load this module.
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { isDeepStrictEqual, promisify } from "node:util";
import { backupKeys, encodeRecord, nextDueMs, type BackupRecords } from "@triarch/archive";
import { utf8 } from "@triarch/base";
import { callApi, etcdTls, readBackupRecords, type Topology } from "@triarch/data-dir";
import { connectEtcd, type EtcdClient } from "@triarch/etcd-grpc";
import { ownProgram } from "@triarch/supervisor";
import { isUnseenMirror, withMirroredBackup } from "./backup-mirror.ts";
import { planBackup } from "./backup-plan.ts";
import { clusterName, clustersPath, type ClusterObject } from "./definitions.ts";

const timeoutMs = 3_000;
/** The records are read this often, unless the spec has changed or is being checked. */
const restMs = 10_000;
const drillMsMax = 60 * 60_000;

export interface BackupPass {
  readonly topology: Topology;
  readonly cluster: ClusterObject;
  readonly storeId: string;
  readonly etcdUrl: string;
  /** A change of the spec would interrupt a rollout of settings. */
  readonly mayWriteSpec: boolean;
}

export class BackupObject {
  readonly #signal: () => AbortSignal;
  #readAtMs = -Infinity;
  #isDrilling = false;

  constructor(signal: () => AbortSignal) {
    this.#signal = signal;
  }

  async sync(pass: BackupPass): Promise<void> {
    const { topology, cluster, storeId, mayWriteSpec } = pass;
    const [spec, status] = [cluster.spec?.backup, cluster.status?.backup];
    const isSettled = status?.phase !== "Checking" && isDeepStrictEqual(spec ?? {}, status?.observedSpec);
    if (isSettled && performance.now() - this.#readAtMs < restMs) return;
    const records = await withClient(pass, readBackupRecords);
    this.#readAtMs = performance.now();
    this.#drillIfDue(pass, records);
    const defaultDirectory = topology.paths.snapshots;
    const object = { spec, status, isMirror: isUnseenMirror(cluster), generation: cluster.metadata.generation };
    const plan = planBackup({ ...object, records, storeId, defaultDirectory, newId: randomUUID() });
    const path = `${clustersPath}/${clusterName}`;
    if (plan.kind === "mirror") {
      const body = withMirroredBackup(cluster, plan.spec);
      if (mayWriteSpec) await callApi(topology, path, { method: "PUT", body, timeoutMs });
      return;
    }
    if (plan.proposal !== undefined) await put(pass, backupKeys.proposal, plan.proposal);
    if (isDeepStrictEqual(JSON.parse(JSON.stringify(plan.status)), status)) return;
    const body = { ...cluster, status: { ...cluster.status, backup: plan.status } };
    await callApi(topology, `${path}/status`, { method: "PUT", body, timeoutMs });
  }

  /** The drill runs as a process of its own, and stores its result itself. */
  #drillIfDue(pass: BackupPass, { policy, last, drill }: BackupRecords): void {
    const atMs = Date.now();
    if (policy?.drill === undefined || policy.stopped === true || last?.goodAtMs === undefined) return;
    if (this.#isDrilling || atMs < nextDueMs(policy.drill, drill, atMs)) return;
    const [program, ...start] = ownProgram();
    const key = policy.drill.keyFile === undefined ? [] : ["--key-file", policy.drill.keyFile];
    const args = [...start, "drill", "run", "point-in-time-restore", "--data-dir", pass.topology.paths.root, ...key];
    this.#isDrilling = true;
    void promisify(execFile)(program, args, { signal: this.#signal(), timeout: drillMsMax })
      .catch((error: { readonly stderr?: string }) => error)
      // A drill that was skipped has stored no result either.
      .then(async ({ stderr }) => {
        if (this.#signal().aborted || ((await withClient(pass, readBackupRecords)).drill?.atMs ?? 0) >= atMs) return;
        const detail = `it did not finish: ${stderr?.trim().split("\n").at(-1) ?? ""}`;
        await put(pass, backupKeys.drill, { atMs, passed: false, detail });
      })
      .catch(() => undefined) // Without a stored result, the drill is due again.
      .finally(() => (this.#isDrilling = false));
  }
}

function put(pass: BackupPass, key: string, record: object): Promise<unknown> {
  return withClient(pass, (client) => client.put({ key: utf8(key), value: encodeRecord(record) }));
}

async function withClient<T>({ topology, etcdUrl }: BackupPass, call: (client: EtcdClient) => Promise<T>): Promise<T> {
  const client = connectEtcd({ url: etcdUrl, tls: await etcdTls(topology.paths), timeoutMs });
  return call(client).finally(() => client.close());
}
