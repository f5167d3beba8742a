// Carries out `planBackup` and the scheduled drill, on the server whose member leads. Agents never load this module.
import { isDeepStrictEqual } from "node:util";
import { readBackupRecords } from "@triarch/access";
import { backupKeys, encodeRecord, nextDueMs, type BackupRecords } from "@triarch/archive";
import { utf8 } from "@triarch/base";
import type { KubeClient } from "@triarch/client";
import { isUnseenMirror, withMirroredBackup, objectRefs, type ClusterObject } from "@triarch/objects";
import type { ControllerPorts } from "../ports.ts";
import { planBackup } from "./backup-plan.ts";

const timeoutMs = 3_000;
/** The records are read this often, unless the spec has changed or is being checked. */
const restMs = 10_000;

export interface BackupPass {
  readonly kube: KubeClient;
  readonly cluster: ClusterObject;
  readonly storeId: string;
  readonly etcdUrl: string;
  readonly defaultDirectory: string;
  /** A change of the spec would interrupt a rollout of settings. */
  readonly mayWriteSpec: boolean;
}

export class BackupObject {
  readonly #ports: ControllerPorts;
  readonly #signal: AbortSignal;
  #readAtMs = -Infinity;
  #isDrilling = false;

  constructor(ports: ControllerPorts, signal: AbortSignal) {
    this.#ports = ports;
    this.#signal = signal;
  }

  async sync(pass: BackupPass): Promise<void> {
    const { kube, cluster, storeId, defaultDirectory, mayWriteSpec } = pass;
    const { clock } = this.#ports;
    const [spec, status] = [cluster.spec?.backup, cluster.status?.backup];
    const isSettled = status?.phase !== "Checking" && isDeepStrictEqual(spec ?? {}, status?.observedSpec);
    if (isSettled && clock.monotonicMs() - this.#readAtMs < restMs) return;
    const records = await this.#read(pass);
    this.#readAtMs = clock.monotonicMs();
    this.#drillIfDue(pass, records);
    const object = { spec, status, isMirror: isUnseenMirror(cluster), generation: cluster.metadata.generation };
    const plan = planBackup({ ...object, records, storeId, defaultDirectory, newId: this.#ports.random.uuid() });
    if (plan.kind === "mirror") {
      if (mayWriteSpec) await kube.update(objectRefs.clusters, withMirroredBackup(cluster, plan.spec));
      return;
    }
    if (plan.proposal !== undefined) await this.#put(pass, backupKeys.proposal, plan.proposal);
    if (isDeepStrictEqual(JSON.parse(JSON.stringify(plan.status)), status)) return;
    const body = { ...cluster, status: { ...cluster.status, backup: plan.status } };
    await kube.update(objectRefs.clusters, body, { subresource: "status" });
  }

  /** The drill runs as a process of its own, and stores its result itself. */
  #drillIfDue(pass: BackupPass, { policy, last, drill }: BackupRecords): void {
    const atMs = this.#ports.clock.nowMs();
    if (policy?.drill === undefined || policy.stopped === true || last?.goodAtMs === undefined) return;
    if (this.#isDrilling || atMs < nextDueMs(policy.drill, drill, atMs)) return;
    this.#isDrilling = true;
    void this.#drill(pass, policy.drill.keyFile, atMs)
      .catch(() => undefined) // Without a stored result, the drill is due again.
      .finally(() => (this.#isDrilling = false));
  }

  async #drill(pass: BackupPass, keyFile: string | undefined, atMs: number): Promise<void> {
    const lastError = await this.#ports.programs.runRestoreDrill(keyFile, this.#signal);
    if (this.#signal.aborted) return;
    // A drill that was skipped has stored no result either.
    const { drill } = await this.#read(pass);
    if ((drill?.atMs ?? 0) >= atMs) return;
    await this.#put(pass, backupKeys.drill, { atMs, passed: false, detail: `it did not finish: ${lastError}` });
  }

  #read({ etcdUrl: url }: BackupPass): Promise<BackupRecords> {
    return this.#ports.store.call({ url, timeoutMs }, readBackupRecords);
  }

  async #put({ etcdUrl: url }: BackupPass, key: string, record: object): Promise<void> {
    await this.#ports.store.call({ url, timeoutMs }, (client) =>
      client.put({ key: utf8(key), value: encodeRecord(record) }),
    );
  }
}
