// Carries out `planBackup`, on the server whose member leads. Agents never load this module.
import { isDeepStrictEqual } from "node:util";
import {
  backupRequestOf,
  type ClusterObject,
  isUnseenMirror,
  objectRefs,
  readBackupRecords,
  withMirroredBackup,
} from "@triarch/cluster-api";
import { backupKeys, encodeRecord, type BackupRecords } from "@triarch/backups";
import { utf8 } from "@triarch/base";
import type { KubeClient } from "@triarch/client";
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
  /** False in a local cluster. */
  readonly isServer?: boolean;
  /** A change of the spec would interrupt a rollout of settings. */
  readonly mayWriteSpec: boolean;
}

export class BackupObject {
  readonly #ports: ControllerPorts;
  #readAtMs = -Infinity;

  constructor(ports: ControllerPorts) {
    this.#ports = ports;
  }

  async sync(pass: BackupPass): Promise<void> {
    const { kube, cluster, storeId, defaultDirectory, isServer, mayWriteSpec } = pass;
    const { clock } = this.#ports;
    const [spec, status] = [cluster.spec?.backup, cluster.status?.backup];
    const request = backupRequestOf(cluster);
    const isSeen = isDeepStrictEqual(spec ?? {}, status?.observedSpec) && status?.requestId === (request?.id ?? "");
    const isSettled = isSeen && status.phase !== "Checking" && status.awaitsVolumeKey !== true;
    if (isSettled && clock.monotonicMs() - this.#readAtMs < restMs) return;
    const records = await this.#read(pass);
    this.#readAtMs = clock.monotonicMs();
    const object = {
      spec,
      status,
      request,
      isMirror: isUnseenMirror(cluster),
      generation: cluster.metadata.generation,
    };
    const plan = planBackup({
      ...object,
      records,
      storeId,
      defaultDirectory,
      isServer,
      newId: this.#ports.random.uuid(),
    });
    if (plan.kind === "mirror") {
      if (mayWriteSpec) await kube.update(objectRefs.clusters, withMirroredBackup(cluster, plan.spec));
      return;
    }
    if (plan.proposal !== undefined) await this.#put(pass, backupKeys.proposal, plan.proposal);
    if (isDeepStrictEqual(JSON.parse(JSON.stringify(plan.status)), status)) return;
    const body = { ...cluster, status: { ...cluster.status, backup: plan.status } };
    await kube.update(objectRefs.clusters, body, { subresource: "status" });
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
