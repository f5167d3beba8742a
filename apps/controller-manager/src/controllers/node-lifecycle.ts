import { isReady, type Lease, type Node, type Pod } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { isFencedInPlace, isMinority } from "@triarch/failover";
import { knock } from "@triarch/net";
import {
  defaultEvictionLimits,
  isOutOfService,
  legacyLabels,
  zoneEvictionRate,
  zoneOf,
  nodeReadiness,
  planNodeHealth,
  planNodeTaints,
  stableJson,
} from "@triarch/reconcile";
import {
  nodeIndex,
  nowOf,
  queueController,
  referenceTo,
  type Controller,
  type ControllerContext,
} from "../controller.ts";
import { knockTarget } from "../failover/node-silence.ts";
import { ApiOutages } from "../toolkit/api-outages.ts";
import { ignore } from "../toolkit/errors.ts";
import { markNotReady } from "../toolkit/pod-readiness.ts";

const leaseNamespace = "kube-node-lease";
const excludeLabel = "node.kubernetes.io/exclude-disruption";
/** Counts nodes under `ready`, `ready:ZONE` and `not-ready:ZONE`. */
const healthIndex = "health";
/** Nodes are reconciled this often even when nothing changes. */
const resyncMs = 5_000;
const knockTimeoutMs = 1_500;

interface Heartbeat {
  /** A fingerprint of the last observed Lease and status. */
  readonly text: string;
  /** Measured by the local clock, because the nodes' clocks may be skewed. */
  readonly atMs: number;
  /** The end of an outage of the API that restarted the grace period. */
  readonly restartedAtMs?: number;
}

/** Marks nodes without a heartbeat Unknown, and taints unhealthy nodes at a limited rate per zone. */
export function nodeLifecycleController(context: ControllerContext): Controller {
  const { client, informers, clock, options, logger } = context;
  const nodes = informers.get<Node>(resourceRefs.nodes);
  const leases = informers.get<Lease>(resourceRefs.leases);
  const pods = informers.get<Pod>(resourceRefs.pods);
  const recorder = context.recorder("node-controller");
  const heartbeats = new Map<string, Heartbeat>();
  // While the API works, some Lease changes every few seconds, if only the leading controller manager's own.
  const apiOutages = new ApiOutages(clock, options.nodeMonitorGracePeriodMs / 2);
  /** Nodes that were ready at their last reconcile. */
  const wasReady = new Set<string>();
  /** Silent nodes whose pods are not evicted, which is logged once. */
  const spared = new Set<string>();
  const lastEvictionMs = new Map<string, number>();
  /** When every node was last seen down. The others get a grace period to follow the first one back. */
  let outageMs = -Infinity;
  let mostSilentAtMs = -Infinity;
  nodes.lister.addIndex(healthIndex, (node) => {
    if (node.metadata?.labels?.[excludeLabel] !== undefined) return [];
    return nodeReadiness(node) === "True" ? ["ready", `ready:${zoneOf(node)}`] : [`not-ready:${zoneOf(node)}`];
  });

  async function reconcile(name: string): Promise<number | void> {
    const node = nodes.lister.get(name);
    if (node === undefined) {
      heartbeats.delete(name);
      spared.delete(name);
      wasReady.delete(name);
      return;
    }
    const nowMs = clock.monotonicMs();
    const last = heartbeat(name, node, nowMs);
    const silentMs = nowMs - (last.restartedAtMs ?? last.atMs);
    const health = planNodeHealth(node, silentMs, { graceMs: options.nodeMonitorGracePeriodMs }, nowOf(clock));
    if (health.kind === "silent") {
      const cachedRenewTime = leases.lister.get(`${leaseNamespace}/${name}`)?.spec?.renewTime;
      // A stalled watch looks like a silent node, so the Lease is confirmed past the cache.
      const lease = await context.reader
        .get<Lease>(resourceRefs.leases, { namespace: leaseNamespace, name })
        .catch(ignore(404));
      const renewTime = lease?.spec?.renewTime;
      apiOutages.noteWorking();
      if (renewTime !== cachedRenewTime) return resyncMs;
      // No node can report during an outage. One restart is the limit, so that a lost node is always noticed.
      if (last.restartedAtMs === undefined && apiOutages.lastEndMs > last.atMs) {
        heartbeats.set(name, { ...last, restartedAtMs: apiOutages.lastEndMs });
        return reconcile(name);
      }
      logger.warn({ node: name, silentMs: Math.round(silentMs) }, "node stopped sending heartbeats");
      const next = { ...node, status: { ...node.status, conditions: health.conditions } };
      await client.update<Node>(resourceRefs.nodes, next, { subresource: "status" });
      return resyncMs;
    }
    const waitMs = await taint(name, node, nowMs);
    await followReadiness(name, node);
    return Math.min(resyncMs, waitMs, health.againAfterMs);
  }

  function heartbeat(name: string, node: Node, nowMs: number): Heartbeat {
    const lease = leases.lister.get(`${leaseNamespace}/${name}`);
    const ready = node.status?.conditions?.find((condition) => condition.type === "Ready");
    const text = stableJson([lease?.spec?.renewTime, ready?.lastHeartbeatTime]);
    const known = heartbeats.get(name);
    const last = known?.text === text ? known : { text, atMs: nowMs };
    heartbeats.set(name, last);
    return last;
  }

  /** The pods of a silent node are marked not ready. A kubelet that reports NotReady still maintains their status. */
  async function followReadiness(name: string, node: Node): Promise<void> {
    const readiness = nodeReadiness(node);
    if (readiness === "True") {
      wasReady.add(name);
      return;
    }
    const fell = wasReady.has(name);
    if (fell) {
      const about = { ...referenceTo(node, "v1", "Node") };
      recorder.event(about, "Normal", "NodeNotReady", `Node ${name} status is now: NodeNotReady`);
    }
    if (readiness === "Unknown" && !(await hasLostOnlyApi(node))) {
      // An operator promotes a replica on this signal, so node failover gives it only with a proof.
      const needsProof = options.nodeFailoverMs !== undefined && !isOutOfService(node);
      for (const pod of pods.lister.byIndex(nodeIndex, name))
        if (!needsProof || !isFencedInPlace(pod)) await markNotReady(context, recorder, pod);
    }
    wasReady.delete(name);
  }

  /** If most nodes are silent and this one's kubelet listens, its pods still serve, and Services may have no others. */
  async function hasLostOnlyApi(node: Node): Promise<boolean> {
    const target = knockTarget(node);
    if (options.nodeFailoverMs === undefined || target === undefined || isOutOfService(node)) return false;
    const hasReadyPod = pods.lister.byIndex(nodeIndex, node.metadata?.name ?? "").some(isReady);
    if (!hasReadyPod) return false;
    const silentSinceMs = clock.monotonicMs() - options.nodeMonitorGracePeriodMs / 2;
    const silent = [...heartbeats.values()].filter(({ atMs }) => atMs < silentSinceMs).length;
    if (!isMinority({ silent, all: heartbeats.size })) mostSilentAtMs = clock.monotonicMs();
    // The nodes do not all return at the same moment.
    if (mostSilentAtMs < silentSinceMs) return false;
    return (await knock(context.platform, target, knockTimeoutMs)) === "open";
  }

  /** @returns the delay in milliseconds after which a rate-limited taint may be applied */
  async function taint(name: string, node: Node, nowMs: number): Promise<number> {
    const zone = zoneOf(node);
    const count = (value: string): number => nodes.lister.count(healthIndex, value);
    const health = { ready: count(`ready:${zone}`), notReady: count(`not-ready:${zone}`) };
    // If no node is ready, the fault is probably on the control plane's side, and evictions are called off.
    const outage = count("ready") === 0 && health.notReady > 0;
    if (outage && nodeReadiness(node) === "Unknown") outageMs = nowMs;
    const rate = outage ? 0 : zoneEvictionRate(health, options.evictionLimits ?? defaultEvictionLimits);
    if (rate > 0 || nodeReadiness(node) !== "Unknown") spared.delete(name);
    else if (!spared.has(name)) {
      spared.add(name);
      logger.warn(
        { node: name, ...health },
        "evictions are paused, because too many nodes are down; repair the network or the nodes, or delete the Nodes that are gone",
      );
    }
    const previousMs = lastEvictionMs.get(zone) ?? -Infinity;
    const dueMs =
      rate === 0 ? Infinity : Math.max(previousMs + 1_000 / rate, outageMs + options.nodeMonitorGracePeriodMs);
    const taints = planNodeTaints(node, nowMs >= dueMs, nowOf(clock), outage);
    const labels = legacyLabels(node);
    if (taints !== undefined || labels !== undefined) {
      const evicts = taints?.some((added) => added.effect === "NoExecute" && !node.spec?.taints?.includes(added));
      if (evicts) lastEvictionMs.set(zone, nowMs);
      const patch = { metadata: { resourceVersion: node.metadata?.resourceVersion, labels }, spec: { taints } };
      await client.patch(resourceRefs.nodes, { name }, patch, { type: "merge" }).catch((error: unknown) => {
        if (evicts) lastEvictionMs.set(zone, previousMs);
        throw error;
      });
    }
    return nodeReadiness(node) !== "True" && dueMs > nowMs ? dueMs - nowMs : Infinity;
  }

  const controller = queueController(context, "node-lifecycle", { concurrency: 8, reconcile });
  nodes.onChange((event) => {
    apiOutages.noteWorking();
    controller.queue.add(event.object.metadata?.name ?? "");
  });
  leases.onChange((event) => {
    apiOutages.noteWorking();
    const { namespace, name = "" } = event.object.metadata ?? {};
    if (namespace === leaseNamespace && event.type !== "deleted") controller.queue.add(name);
  });
  return controller;
}
