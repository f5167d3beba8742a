// StatefulSet pods on shared storage, whose writes show which container made them.
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Disk } from "@triarch/lab";
import { localImage } from "@triarch/machine";
import { patienceMs } from "../hosts/test-host.ts";
import { until } from "../support/until.ts";
import type { HostLab } from "./host-lab.ts";
import { dataDir, type LabHost } from "./lab-host.ts";

/** Unlike a real NFS server, it stays reachable from a machine that is cut off, as a storage network would. */
const mountHelper = '#!/bin/sh\nfolder=/srv/exports/${1#*:/}; mkdir -p "$folder" && exec mount --bind "$folder" "$2"\n';
const writeLoop = 'read id </proc/sys/kernel/random/uuid; while :; do echo "$NODE $id" >>/data/log; sleep 0.2; done';

export class Writers {
  readonly #exports: string;

  constructor({ lab }: HostLab) {
    this.#exports = join(lab.folder, "exports");
  }

  /** For each machine, before its first boot. */
  readonly prepare = async (disk: Disk): Promise<void> => {
    await mkdir(this.#exports, { recursive: true });
    await disk.share(this.#exports, "/srv/exports", "rw");
    await disk.write("/opt/bin/mount.nfs", mountHelper, 0o755);
    await disk.write("/etc/tmpfiles.d/nfs.conf", "L /usr/sbin/mount.nfs - - - - /opt/bin/mount.nfs\n", 0o644);
  };

  /** Starts one pod, which prefers `node` and may move. */
  async start(server: LabHost, name: string, node: LabHost): Promise<void> {
    const variables = { KUBECONFIG: `${dataDir}/kubeconfig`, OBJECTS: manifest(name, node.name) };
    await server.run('kubectl apply -f - <<<"$OBJECTS"', variables);
    await this.awaitWrite(name);
  }

  /** The node of each uninterrupted series of writes by one container. A restart adds one, and two writers add many. */
  async turns(name: string): Promise<string[]> {
    const lines = await this.#lines(name);
    return lines.filter((line, i) => line !== lines[i - 1]).map((line) => line.replace(/ .*/, ""));
  }

  /** Waits for three seconds' worth of new writes. */
  async awaitWrite(name: string): Promise<void> {
    const wanted = (await this.#lines(name)).length + 15;
    await until(`writes of ${name}`, patienceMs, async () => (await this.#lines(name)).length >= wanted || undefined);
  }

  async #lines(name: string): Promise<string[]> {
    return (await readFile(join(this.#exports, name, "log"), "utf8").catch(() => "")).split("\n").slice(0, -1);
  }
}

/** The nodes whose Lease has a commitment, and was renewed after `sinceMs`. */
export async function committedNodes(server: LabHost, sinceMs = 0): Promise<string[]> {
  const list = await server.kubectl("get", "leases", "-A", "-l", "triarch.dev/guard", "-o", "json");
  const { items } = JSON.parse(list) as { items: { metadata: { name: string }; spec: { renewTime: string } }[] };
  return items
    .filter((lease) => JSON.stringify(lease).includes("witnessesNeeded") && Date.parse(lease.spec.renewTime) > sinceMs)
    .map(({ metadata }) => metadata.name.replace("triarch-guard-", ""));
}

export async function awaitCommitments(server: LabHost, count: number): Promise<void> {
  const sinceMs = Date.now();
  await until(
    `${count} commitments`,
    patienceMs,
    async () => (await committedNodes(server, sinceMs)).length === count || undefined,
  );
}

function manifest(name: string, node: string): string {
  return `
apiVersion: v1
kind: PersistentVolume
metadata: {name: ${name}}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], nfs: {server: 192.0.2.1, path: /${name}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: ${name}}
spec: {accessModes: [ReadWriteOnce], storageClassName: "", volumeName: ${name}, resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ${name}}
spec:
  selector: {matchLabels: {app: ${name}}}
  template:
    metadata: {labels: {app: ${name}}}
    spec:
      terminationGracePeriodSeconds: 1
      tolerations: [{key: triarch.dev/flapping, operator: Exists}]
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [${node}]}]}}
      volumes: [{name: data, persistentVolumeClaim: {claimName: ${name}}}]
      containers:
        - name: main
          image: ${localImage}
          env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
          volumeMounts: [{name: data, mountPath: /data}]
          command: [sh, -c, '${writeLoop}']
`;
}
