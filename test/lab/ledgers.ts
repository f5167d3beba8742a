// An application whose only state is a file on the default class: a StatefulSet with a pod on each of three nodes, and a
// Deployment whose two pods share a claim. Each container first logs what it finds, on its machine and outside any volume.
import { randomUUID } from "node:crypto";
import type { SystemdLab } from "@triarch/lab";
import { localImage } from "@triarch/machine";
import { until } from "../support/until.ts";
import { dataDir, type LabHost } from "./lab-host.ts";

export const ledgerNames = ["db-0", "db-1", "db-2", "web"];
const patienceMs = 300_000;
const portOf = (name: string): number => 30_080 + ledgerNames.indexOf(name);

const program = `
echo \${LEDGER:-$HOSTNAME} $(cat /data/entries) >>/machine/starts.log
umask 077
mkdir -p /tmp/cgi-bin
cat >/tmp/cgi-bin/append <<'EOF'
#!/bin/sh
echo "$QUERY_STRING" >>/data/entries && echo && cat /data/entries
EOF
chmod +x /tmp/cgi-bin/append
exec httpd -f -p 8080 -h /tmp`;

const podsOf = (app: string, ledger: string): string => `
  selector: {matchLabels: {app: ${app}}}
  template:
    metadata: {labels: {app: ${app}}}
    spec:
      terminationGracePeriodSeconds: 1
      securityContext: {runAsUser: 1000}
      containers:
      - name: main
        image: ${localImage}
        command: [sh, -c, ${JSON.stringify(program)}]
        env: [{name: LEDGER, value: "${ledger}"}]
        volumeMounts: [{name: data, mountPath: /data}, {name: machine, mountPath: /machine}]
      volumes:
      - {name: machine, hostPath: {path: /var/tmp}}`;

const serviceOf = (name: string): string => `
---
apiVersion: v1
kind: Service
metadata: {name: ${name}}
spec:
  type: NodePort
  selector: {${name === "web" ? "app" : "statefulset.kubernetes.io/pod-name"}: ${name}}
  ports: [{port: 8080, nodePort: ${portOf(name)}}]`;

const claimSpec = "{accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}";
const apart = "{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}";
/** A pod that must stay apart from the others can run on no second node, so its volume gets no standby. */
const antiAffinities = {
  required: `requiredDuringSchedulingIgnoredDuringExecution: [${apart}]`,
  preferred: `preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: ${apart}}]`,
};
type Spread = keyof typeof antiAffinities;

const manifestOf = (spread: Spread): string => `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 3
  volumeClaimTemplates: [{metadata: {name: data}, spec: ${claimSpec}}]${podsOf("db", "")}
      affinity:
        podAntiAffinity:
          ${antiAffinities[spread]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: web}
spec: ${claimSpec}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2${podsOf("web", "web")}
      - {name: data, persistentVolumeClaim: {claimName: web}}
${ledgerNames.map(serviceOf).join("")}`;

export interface Ledger {
  readonly name: string;
  readonly entries: readonly string[];
}

export async function deployLedgers(host: LabHost, namespace: string, spread: Spread = "required"): Promise<void> {
  await host.kubectl("create", "namespace", namespace);
  const variables = { KUBECONFIG: `${dataDir}/kubeconfig`, MANIFEST: manifestOf(spread) };
  await host.run(`kubectl -n ${namespace} apply -f - <<<"$MANIFEST"`, variables);
}

/** Writes from the router until the write is acknowledged. @returns the new entry, and all that the ledger has */
export async function append({ router }: SystemdLab, via: LabHost, name: string): Promise<Ledger & { entry: string }> {
  const entry = randomUUID();
  const url = `http://${via.address}:${portOf(name)}/cgi-bin/append?${entry}`;
  return until(`${name} to acknowledge a write`, patienceMs, async () => {
    const entries = (await router.run('curl -fsS --max-time 5 "$1"', url)).split("\n");
    return entries.includes(entry) ? { name, entries, entry } : undefined;
  });
}

/** What each container that has ever started on these machines found. */
export async function startsOn(hosts: readonly LabHost[]): Promise<readonly Ledger[]> {
  const logs = await Promise.all(hosts.map((host) => host.run("cd /var/tmp; [ ! -e starts.log ] || cat starts.log")));
  return (logs.join("\n").match(/.+/g) ?? []).map((line) => {
    const [name = "", ...entries] = line.split(" ");
    return { name, entries };
  });
}
