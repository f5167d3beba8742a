// Gives the successors to the scheduler's planner. Its cache is built once, and each trial undoes its changes.
import type { Pod } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { nameOf } from "@triarch/reconcile";
import { ClusterCache, defaultProfile, type NoFit, Planner } from "@triarch/scheduling";
import { cause, stuck, type Fate } from "./causes.ts";
import { keyOf, nodeOf, type IndexedState } from "./cluster-state.ts";
import { withoutSuccessor } from "./departure.ts";
import { TrialDevices } from "./devices.ts";
import type { Loss } from "./loss.ts";
import type { Takeovers } from "./standbys.ts";
import { missingDriver } from "./storage.ts";

/** Far fewer than the scheduler has, because each pod is placed several times. */
const deviceSteps = 20_000;

export type Fates = Map<Pod, Fate>;

export class Placer {
  readonly #cluster: IndexedState;
  readonly #cache = new ClusterCache();
  readonly #devices: TrialDevices;
  readonly #pods: ReadonlyMap<string, Pod>;

  constructor(cluster: IndexedState) {
    this.#cluster = cluster;
    this.#devices = new TrialDevices(cluster.state.devices);
    this.#pods = new Map(cluster.pods.map((pod) => [keyOf(pod), pod]));
    for (const namespace of cluster.state.namespaces)
      this.#cache.setNamespace(nameOf(namespace), namespace.metadata?.labels ?? {});
    for (const node of cluster.state.nodes) this.#cache.setNode(node);
    for (const [key, pod] of this.#pods) this.#cache.setPod(key, pod, nodeOf(pod));
  }

  /**
   * Pods of one priority arrive in any order, and the last may find no node, so two opposite orders are tried.
   * @returns for each, the fates with those of the preempted pods
   */
  place(loss: Loss, departures: Fates, takeovers: Takeovers): readonly Fates[] {
    const moving = [...departures.keys()].filter((pod) => departures.get(pod)?.outcome === "moves");
    if (moving.length === 0) return [departures];
    for (const node of loss.nodes.values()) this.#cache.setNode(node);
    const trials = [moving, moving.toReversed()].map((order) =>
      this.#trial(loss, new Map(departures), order, takeovers),
    );
    for (const node of this.#cluster.state.nodes) if (loss.nodes.has(nameOf(node))) this.#cache.setNode(node);
    return trials;
  }

  #trial(loss: Loss, fates: Fates, order: readonly Pod[], takeovers: Takeovers): Fates {
    const cache = this.#cache;
    const devices = { inventory: this.#devices.inventory, nowMs: () => 0 };
    const { listers } = this.#cluster;
    const volume = (name: string) => takeovers.get(name)?.volume ?? listers.volume(name);
    const planner = new Planner(cache, { ...listers, volume, devices }, seededRng(1));
    for (const [pod, fate] of fates) {
      if (fate.outcome !== "moves") continue;
      cache.removePod(keyOf(pod));
      if (fate.isRemoved) this.#devices.release(pod);
      else cache.setPod(keyOf(pod), terminating(pod), nodeOf(pod));
    }
    // A victim has a lower priority than its preemptor, so the queue ends, and no successor is a victim.
    const queue = order.toSorted(byPriority);
    for (let pod = queue.shift(); pod !== undefined; pod = queue.shift()) {
      const victims = this.#placeOne(planner, loss, fates, pod);
      if (victims.length === 0) continue;
      queue.push(...victims);
      queue.sort(byPriority);
    }
    for (const pod of fates.keys()) {
      cache.removePod(successorKey(pod));
      cache.setPod(keyOf(pod), pod, nodeOf(pod));
    }
    this.#devices.undo();
    return fates;
  }

  /** @returns the pods that it preempts */
  #placeOne(planner: Planner, loss: Loss, fates: Fates, pod: Pod): readonly Pod[] {
    const fate = fates.get(pod);
    if (fate?.outcome !== "moves") return [];
    const end = (result: Fate): readonly Pod[] => {
      const earlier = fate.causes.filter(({ code }) => code === "preempted");
      fates.set(pod, { ...result, causes: [...earlier, ...result.causes] });
      return [];
    };
    const { opaqueSetting } = this.#cluster.state;
    const { schedulerName = "default-scheduler" } = pod.spec ?? {};
    const ownerless = withoutSuccessor(this.#cluster, pod);
    if (ownerless !== undefined) return end(ownerless);
    if (schedulerName !== "default-scheduler")
      return end(stuck("unknown", "operator", `the scheduler ${schedulerName}`));
    if (opaqueSetting !== undefined) return end(stuck("unknown", "setting", opaqueSetting));
    const successor = this.#devices.withOwnClaims(successorOf(pod));
    const plan = planner.plan(successorKey(pod), successor, defaultProfile, deviceSteps);
    if (plan.kind === "node") {
      if (loss.machines.has(plan.nodeName)) return end(stuck("waits", "toleration"));
      this.#cache.setPod(successorKey(pod), successor, plan.nodeName);
      this.#devices.reserve(successor, plan.devices);
      const driver = missingDriver(this.#cluster, pod, plan.nodeName);
      return driver === undefined ? [] : end(stuck("unplaceable", "noDriver", `${driver} on ${plan.nodeName}`));
    }
    if (plan.preemption?.kind !== "found") return end(withoutPlace(plan));
    const victims = plan.preemption.victims.flatMap(({ key }) => this.#pods.get(key) ?? []);
    const graceMs = 1_000 * Math.max(0, ...victims.map(({ spec }) => Number(spec?.terminationGracePeriodSeconds ?? 0)));
    const afterMs = fate.afterMs + graceMs;
    for (const victim of victims) {
      this.#cache.removePod(keyOf(victim));
      this.#devices.release(victim);
      fates.set(victim, { outcome: "moves", afterMs, causes: [cause("preempted")], isRemoved: true });
    }
    const nodeName = plan.preemption.node.name;
    const pinned = { ...successor, spec: { containers: [], ...successor.spec, nodeName } };
    const placement = planner.plan(successorKey(pod), pinned, defaultProfile, deviceSteps);
    if (placement.kind === "node") this.#devices.reserve(successor, placement.devices);
    this.#cache.setPod(successorKey(pod), successor, nodeName);
    fates.set(pod, { ...fate, afterMs });
    return victims;
  }
}

function withoutPlace({ code, summary }: NoFit): Fate {
  if (code === "searchLimit") return stuck("unknown", "deviceSearch");
  return stuck("unplaceable", code === "noDevices" ? "noDevice" : code, summary);
}

/** It is made from the pod and not from the template, so that it has what admission has added. It gets new ephemeral claims. */
function successorOf({ metadata = {}, spec }: Pod): Pod {
  const volumes = (spec?.volumes ?? []).filter(({ ephemeral }) => ephemeral === undefined);
  return {
    metadata: { ...metadata, uid: `${metadata.uid}/successor` },
    spec: { containers: [], ...spec, nodeName: "", volumes },
  };
}

function successorKey(pod: Pod): string {
  return `${keyOf(pod)}/successor`;
}

function terminating(pod: Pod): Pod {
  return { ...pod, metadata: { ...pod.metadata, deletionTimestamp: "1970-01-01T00:00:00Z" } };
}

function byPriority(left: Pod, right: Pod): number {
  return (right.spec?.priority ?? 0) - (left.spec?.priority ?? 0);
}
