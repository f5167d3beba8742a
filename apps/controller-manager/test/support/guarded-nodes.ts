// The failover controllers with their own role, against an API server. This stands in for kubelets and guards.
import {
  guardLeaseName,
  managedAttachAnnotation,
  microTimeText,
  rosterName,
  type ConfigMap,
  type Event,
  type Lease,
  type Node,
  type Pod,
} from "@triarch/apimachinery";
import { resourceRefs, type KubeClient, type KubeObject, type ResourceRef, type WatchOptions } from "@triarch/client";
import { failoverCondition, rosterOf, withGuardRecord } from "@triarch/failover";
import { hasEnded, isBeingDeleted, nameOf } from "@triarch/reconcile";
import { addNode } from "./nodes.ts";
import { preparePictures } from "./picture-facts.ts";
import { withVirtualCluster, type VirtualCluster } from "./virtual-cluster.ts";

export const namespace = "default";
const { nodes, pods, leases, events, configMaps, volumeAttachments } = resourceRefs;
export const status = { type: "merge", subresource: "status" } as const;
export const unreachable = { key: "node.kubernetes.io/unreachable", operator: "Exists", effect: "NoExecute" };

function prepare(informers: VirtualCluster["informers"]): void {
  preparePictures(informers);
  for (const ref of [volumeAttachments, events, configMaps, leases]) informers.get(ref);
}

/** The controllers' watches miss the changes of the Leases of these nodes. */
function missingLeases(client: KubeClient, unwatched: ReadonlySet<string>): KubeClient {
  return {
    ...client,
    async *watch<T extends KubeObject>(ref: ResourceRef, options: WatchOptions) {
      for await (const event of client.watch<T>(ref, options)) {
        const name = nameOf(event.object);
        const isMissed = [...unwatched].some((node) => name === node || name === guardLeaseName(node));
        if (ref.resource !== leases.resource || !isMissed) yield event;
      }
    },
  };
}

/** Nodes n1 to nCOUNT renew both of their Leases until they are silent. Pods that prefer nothing begin on n1. */
export async function withNodes(
  count: number,
  nodeFailoverMs: number | undefined,
  use: (lab: ReturnType<typeof labOf> & { unwatched: Set<string> }) => Promise<void>,
) {
  const unwatched = new Set<string>();
  const options = {
    prepare,
    wrapClient: (client: KubeClient) => missingLeases(client, unwatched),
    heartbeats: "outdated" as const,
    nodeMonitorGracePeriodMs: 40_000,
    controllerOptions: { nodeFailoverMs },
  };
  await withVirtualCluster(options, async (cluster) => {
    const { client, informers, time, until } = cluster;
    const names = Array.from({ length: count }, (_, index) => `n${index + 1}`);
    for (const name of names.slice(3)) await addNode(client, time, name);
    for (const name of names) {
      await client.patch(
        nodes,
        { name },
        { status: { addresses: [{ type: "InternalIP", address: "127.0.0.1" }] } },
        status,
      );
      await client.patch(
        nodes,
        { name },
        { metadata: { annotations: { [managedAttachAnnotation]: "true" } } },
        { type: "merge" },
      );
    }
    const lab = labOf(cluster);
    const renewals = time.every(
      2_000,
      () => void Promise.allSettled(names.filter((name) => !cluster.silentNodes.has(name)).map(lab.renew)),
    );
    await until(() => informers.get(resourceRefs.serviceAccounts).lister.get("default/default") !== undefined);
    await time.sleep(6_000);
    await use({ ...lab, unwatched }).finally(() => renewals.cancel());
  });
}

function labOf(cluster: VirtualCluster) {
  const { client, informers, time } = cluster;
  const runs = new Map<string, string>();
  const unguarded = new Set<string>();
  /** Their records lack the fields that a proof needs. */
  const outdated = new Set<string>();
  const renewals = new Map<string, number>();
  const apply = (lease: Lease) =>
    client.patch(
      leases,
      lease.metadata as { name: string },
      { apiVersion: "coordination.k8s.io/v1", kind: "Lease", ...lease },
      { type: "apply", force: true },
    );
  const podsOf = (app: string) =>
    informers
      .get<Pod>(pods)
      .lister.list()
      .filter((pod) => pod.metadata?.labels?.["app"] === app);
  return {
    ...cluster,
    runs,
    unguarded,
    outdated,
    podsOf,
    renew: async (node: string) => {
      const spec = { renewTime: microTimeText(time.nowMs()) };
      const roster = rosterOf(informers.get<ConfigMap>(configMaps).lister.get(`kube-system/${rosterName}`));
      const commitment = roster && {
        ...(outdated.has(node) ? { rosterId: roster.id } : { id: node, rosterId: `${roster.id}/3` }),
        generation: roster.generation,
        witnessesNeeded: Math.ceil(roster.nodeCount / 2),
        leaseMs: 20_000,
        stopMs: 5_000,
        kept: [],
      };
      renewals.set(node, (renewals.get(node) ?? 0) + 1);
      const record = {
        node,
        run: runs.get(node) ?? "first",
        renewal: renewals.get(node)!,
        port: 1,
        commitment,
        released: outdated.has(node) ? undefined : [],
        ledgerAgeMs: 60_000,
      };
      await apply({ metadata: { namespace: "kube-node-lease", name: node }, spec });
      if (unguarded.has(node)) return;
      await apply(
        withGuardRecord({ metadata: { namespace: "kube-system", name: guardLeaseName(node) }, spec }, record),
      );
    },
    /** Its one pod is bound to n1, and its next to n2. */
    deploy: async (kind: "replicaSets" | "statefulSets" | "jobs", app: string, podSpec: object = {}) => {
      const template = (nodeName: string) => ({
        metadata: { labels: { app } },
        spec: {
          containers: [{ name: "c", image: "img:1" }],
          ...(kind === "jobs" ? { restartPolicy: "Never" } : { nodeName }),
          ...podSpec,
        },
      });
      const rest =
        kind === "jobs"
          ? {}
          : {
              selector: { matchLabels: { app } },
              ...(kind === "statefulSets" && { updateStrategy: { type: "OnDelete" } }),
            };
      await client.create(resourceRefs[kind], {
        metadata: { namespace, name: app },
        spec: { ...rest, template: template("n1") },
      });
      await cluster.until(() => podsOf(app)[0]?.status?.phase === "Running");
      if (kind !== "jobs")
        await client.patch(
          resourceRefs[kind],
          { namespace, name: app },
          { spec: { template: template("n2") } },
          { type: "merge" },
        );
    },
    nodesOf: (app: string) =>
      podsOf(app)
        .filter((pod) => !isBeingDeleted(pod) && !hasEnded(pod))
        .map((pod) => pod.spec?.nodeName)
        .join(),
    conditionOf: (name: string) => failoverCondition(informers.get<Node>(nodes).lister.get(name) ?? {}),
    hasEvent: (reason: string) =>
      informers
        .get<Event>(events)
        .lister.list()
        .some((event) => event.reason === reason),
    /** @returns the seconds from now until the condition holds */
    secondsUntil: async (condition: () => boolean) => {
      const startMs = time.monotonicMs();
      await cluster.until(condition);
      return (time.monotonicMs() - startMs) / 1_000;
    },
  };
}

export async function createClaim(client: VirtualCluster["client"], source: object): Promise<void> {
  const [accessModes, size] = [["ReadWriteOnce"], { storage: "1Gi" }];
  await client.create(resourceRefs.persistentVolumes, {
    metadata: { name: "disk" },
    spec: { accessModes, capacity: size, ...source },
  });
  await client.create(resourceRefs.persistentVolumeClaims, {
    metadata: { namespace, name: "data" },
    spec: { accessModes, storageClassName: "", resources: { requests: size } },
  });
}

export const claimed = { volumes: [{ name: "v", persistentVolumeClaim: { claimName: "data" } }] };
export const local = { volumes: [{ name: "v", hostPath: { path: "/data" } }] };
