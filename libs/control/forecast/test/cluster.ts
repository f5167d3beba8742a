// A cluster state that tests fill with workloads.
import { forecast, type ClusterState } from "../src/index.ts";

export const unreachable = { key: "node.kubernetes.io/unreachable", operator: "Exists", effect: "NoExecute" };
const ready = { conditions: [{ type: "Ready", status: "True" }] };
export const hostname = "kubernetes.io/hostname";

const lists = [
  "pods",
  "owners",
  "namespaces",
  "services",
  "budgets",
  "quotas",
  "claims",
  "volumes",
  "storageClasses",
  "csiDrivers",
  "capacities",
  "webhooks",
] as const;

/** Nodes n1 to nCOUNT have 4 CPUs and a commitment each. The servers are other machines, unless they are named alike. */
export function clusterOf({ count = 3, servers = ["s1", "s2", "s3"], zones = "", ...settings } = {}) {
  const names = Array.from({ length: count }, (_, index) => `n${index + 1}`);
  const commitment = {
    id: "c",
    rosterId: "r/3",
    generation: 1,
    witnessesNeeded: Math.ceil(count / 2),
    leaseMs: 20_000,
    stopMs: 5_000,
    kept: [] as string[],
  };
  const state = {
    ...(Object.fromEntries(lists.map((name) => [name, [] as object[]])) as Record<(typeof lists)[number], object[]>),
    devices: { slices: [], classes: [], taintRules: [], claims: [], templates: [] } as Record<
      keyof ClusterState["devices"],
      object[]
    >,
    configTexts: new Map<string, string>(),
    boundAccounts: [] as string[],
    opaqueSetting: undefined as string | undefined,
    servers: servers.map((name: string) => ({ name, zone: "", isVoter: true, isUp: true })),
    csiNodes: names.map((name) => ({ metadata: { name }, spec: { drivers: [{ name: "d" }] } })),
    nodeFailoverMs: 10_000,
    nodeMonitorGraceMs: 40_000,
    guards: names.map((node): object => ({
      node,
      run: node,
      renewal: 1,
      released: [],
      ledgerAgeMs: 0,
      commitment,
      callers: names,
    })),
    roster: { id: "r", generation: 1, witnesses: names.map((node) => ({ node, run: node, since: 1 })) },
    nodes: names.map((name, index) => ({
      metadata: { name, labels: { [hostname]: name, ...(zones && { "topology.kubernetes.io/zone": zones[index] }) } },
      status: {
        ...ready,
        addresses: [{ address: `192.0.2.${index + 1}` }],
        allocatable: { cpu: "4", memory: "8Gi", pods: "110" },
      },
    })),
    ...settings,
  };
  const run = (namespace?: string) => forecast(state as unknown as ClusterState, { namespace });
  const lossOf = (name: string) => run().losses.find((loss) => loss.name === name)!;
  return {
    state,
    run,
    lossOf,
    add: (kind: string, name: string, nodes: string, spec: object = {}, ownerSpec: object = {}) => {
      const ownerReferences = kind === "Pod" ? [] : [{ kind, name, uid: name, controller: true }];
      if (["ReplicaSet", "StatefulSet", "Job"].includes(kind))
        state.owners.push({ metadata: { name, uid: name }, spec: { template: { spec }, ...ownerSpec } });
      for (const [index, nodeName] of nodes.split(" ").entries()) {
        state.pods.push({
          metadata: {
            namespace: "a",
            name: kind === "Pod" ? name : `${name}-${index}`,
            uid: `${name}-${index}`,
            labels: { app: name, index: `${index}` },
            ownerReferences,
          },
          spec: { containers: [], nodeName, tolerations: [{ ...unreachable, tolerationSeconds: 300 }], ...spec },
          status: ready,
        });
      }
    },
    claim: (name: string, source: object, accessModes = ["ReadWriteOnce"]) => {
      const [key, status] = [{ namespace: "a", name }, { phase: "Bound" }];
      const annotations = { "pv.kubernetes.io/bind-completed": "yes" };
      state.claims.push({ metadata: { ...key, annotations }, spec: { accessModes, volumeName: name }, status });
      state.volumes.push({
        metadata: { name },
        spec: { accessModes, claimRef: key, capacity: { storage: "5Gi" }, ...source },
        status,
      });
      return { volumes: [{ name: "v", persistentVolumeClaim: { claimName: name } }] };
    },
    after: (machine: string) =>
      Object.fromEntries(
        lossOf(machine).workloads.map(({ name, outcome, seconds = [], causes }) => {
          const codes = causes
            .map(({ code }) => code)
            .filter((code) => code !== "oneReplica" && code !== "oneInstance");
          return [name, [outcome, seconds, codes].flat().join(" ")];
        }),
      ),
  };
}
