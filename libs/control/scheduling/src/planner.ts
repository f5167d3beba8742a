// One scheduling decision: filter a sample of the nodes, score it, and look for victims if no node fits.
import type { Pod } from "@triarch/apimachinery";
import { assert, type Rng } from "@triarch/base";
import { type Claim, isReservedForPod, podStepsMax } from "@triarch/device-allocation";
import {
  type ClusterEvent,
  type Cycle,
  type DeviceBinding,
  type Filter,
  type Listers,
  type Rejection,
  unresolvable,
} from "./framework.ts";
import { placementSteps } from "./placement-steps.ts";
import { startDeviceSearch } from "./plugins/dynamic-resources.ts";
import { heldNamespaceFilter } from "./plugins/node-basics.ts";
import { type ClaimBinding, claimBindings } from "./plugins/volume-binding.ts";
import { planPreemption, type Preemption } from "./preemption.ts";
import { defaultProfile, type Profile } from "./profile.ts";
import type { ClusterCache } from "./state/cluster-cache.ts";
import type { NodeState } from "./state/node-state.ts";

const sampleNodesMin = 100;
const samplePercentageMin = 5;
/** How many steps of `placementSteps` take as long as one of the search for devices. */
const placementStepsPerDeviceStep = 5;
const tooCostly = unresolvable(
  "the pod's affinity terms, spread constraints, tolerations and host ports take too long to evaluate in this cluster (use fewer)",
);
const noNodes = "no nodes available to schedule pods";

/** The chosen node. The scores are weighted, in the order of `feasible`, and empty if there was no choice. */
export interface Placement {
  readonly kind: "node";
  readonly nodeName: string;
  readonly claims: readonly ClaimBinding[];
  readonly devices: readonly DeviceBinding[];
  readonly feasible: readonly NodeState[];
  readonly pluginScores: ReadonlyMap<string, readonly number[]>;
  readonly totalScores: readonly number[];
}

/** No node fits now. */
export interface NoFit {
  readonly kind: "unschedulable";
  /**
   * The first of these that holds for some node: the decision ran out of steps, it lacks devices, it lacks
   * capacity, or a constraint excludes it.
   */
  readonly code: "searchLimit" | "noDevices" | "noCapacity" | "constraints";
  /** The first sentence of `message`, without its full stop. */
  readonly summary: string;
  /** For the FailedScheduling event and the PodScheduled condition. */
  readonly message: string;
  readonly retryOn: ReadonlySet<ClusterEvent>;
  readonly preemption: Preemption | undefined;
  /** The claims that the pod should give up, so that they can be allocated again. */
  readonly obstacles: readonly Claim[];
}

/** Decides on the cache's current state and leaves it unchanged: the caller assumes or nominates the pod. */
export class Planner {
  readonly #cache: ClusterCache;
  readonly #listers: Listers;
  readonly #rng: Rng;
  /** Each sample starts where the previous one ended, so that all nodes are considered in turn. */
  #nextNode = 0;

  constructor(cache: ClusterCache, listers: Listers, rng: Rng) {
    this.#cache = cache;
    this.#listers = listers;
    this.#rng = rng;
  }

  /**
   * Cost, unless it preempts: O(nodes sampled + distinct affinity terms), whatever the number of bound pods.
   * @param deviceSteps bounds the search for devices, and the work on a pod with very many placement rules
   */
  plan(key: string, pod: Pod, profile: Profile = defaultProfile, deviceSteps = podStepsMax): Placement | NoFit {
    const cache = this.#cache;
    if (cache.nodes.length === 0) {
      return {
        kind: "unschedulable",
        code: "constraints",
        summary: noNodes,
        message: noNodes,
        retryOn: new Set(["node"]),
        preemption: undefined,
        obstacles: [],
      };
    }
    cache.index.trim();
    const shape = cache.index.shapeOf(pod);
    const cycle: Cycle = { key, pod, shape, cache, listers: this.#listers, args: profile.args, devices: undefined };
    if (placementSteps(shape, cache) > deviceSteps * placementStepsPerDeviceStep) {
      const code = deviceSteps < podStepsMax ? "searchLimit" : "constraints";
      return { ...this.#noFit(cycle, profile, () => tooCostly, tooCostly.reasons.join()), code };
    }
    if (profile.filters.has("DynamicResources")) cycle.devices = startDeviceSearch(cycle, deviceSteps);
    const prepared = [heldNamespaceFilter, ...profile.filters.values()].map((plugin) => plugin(cycle));
    const podRejection = prepared.find((result) => typeof result === "object");
    if (podRejection !== undefined) return this.#noFit(cycle, profile, () => podRejection, podRejection.reasons.join());
    const filter = withNominatedPods(cycle, firstRejection(prepared.filter((result) => typeof result === "function")));
    const nominated = cache.nominatedNode(key);
    const feasible =
      nominated?.exists === true && filter(nominated) === undefined ? [nominated] : this.#sample(filter, profile);
    const fault = cycle.devices?.podRejection;
    if (fault !== undefined) return this.#noFit(cycle, profile, () => fault, fault.reasons.join());
    return feasible.length === 0 ? this.#noFit(cycle, profile, filter) : this.#choose(cycle, profile, feasible);
  }

  #sample(filter: Filter, profile: Profile): NodeState[] {
    const { nodes } = this.#cache;
    const wanted = sampleSize(nodes.length, profile.percentageOfNodesToScore);
    const feasible: NodeState[] = [];
    let visited = 0;
    for (; visited < nodes.length && feasible.length < wanted; visited += 1) {
      const node = nodes[(this.#nextNode + visited) % nodes.length];
      if (node !== undefined && filter(node) === undefined) feasible.push(node);
    }
    this.#nextNode = (this.#nextNode + visited) % nodes.length;
    return feasible;
  }

  #choose(cycle: Cycle, profile: Profile, feasible: readonly NodeState[]): Placement {
    const pluginScores = new Map<string, readonly number[]>();
    let totalScores: readonly number[] = [];
    for (const [name, { plugin, weight }] of feasible.length > 1 ? profile.scores : []) {
      const scores = plugin(cycle, feasible)?.map((score) => score * weight);
      if (scores === undefined) continue;
      pluginScores.set(name, scores);
      totalScores = totalScores.length === 0 ? scores : totalScores.map((total, i) => total + (scores[i] ?? 0));
    }
    const highest = Math.max(...totalScores);
    const best = totalScores.length === 0 ? feasible : feasible.filter((_, i) => totalScores[i] === highest);
    const node = best[this.#rng.int(best.length)];
    assert(node !== undefined, "no feasible node has the highest score");
    const claims = profile.filters.has("VolumeBinding") ? claimBindings(cycle, node) : [];
    const devices = cycle.devices?.bindings(node, this.#rng) ?? [];
    return { kind: "node", nodeName: node.name, claims, devices, feasible, pluginScores, totalScores };
  }

  #noFit(cycle: Cycle, profile: Profile, filter: Filter, podReason?: string): NoFit {
    const rejected = new Map<NodeState, Rejection>();
    const retryOn = new Set<ClusterEvent>(["node"]);
    for (const node of this.#cache.nodes) {
      const rejection = filter(node);
      if (rejection === undefined) continue;
      rejected.set(node, rejection);
      for (const event of rejection.retryOn) retryOn.add(event);
    }
    // Allocating a claim again may make a preemption unnecessary.
    const obstacles = [...(cycle.devices?.obstacles ?? [])].filter((claim) => isReleasable(claim, cycle.pod));
    const preempts = profile.preempts && obstacles.length === 0;
    const preemption = preempts ? planPreemption(cycle, filter, rejected, this.#rng) : undefined;
    const rejections = [...rejected.values()];
    const summary = summarize(rejections, podReason);
    const message = `${summary}.${preemptionMessage(preemption)}`;
    return { kind: "unschedulable", code: codeOf(cycle, rejections), summary, message, retryOn, preemption, obstacles };
  }
}

function codeOf({ devices }: Cycle, rejections: readonly Rejection[]): NoFit["code"] {
  if (devices?.isExhausted === true) return "searchLimit";
  if (rejections.some(({ lacks }) => lacks === "devices")) return "noDevices";
  return rejections.some(({ lacks }) => lacks === "capacity") ? "noCapacity" : "constraints";
}

/** A claim that is reserved only for others is theirs to keep. */
function isReleasable(claim: Claim, pod: Pod): boolean {
  return (claim.status?.reservedFor ?? []).length === 0 || isReservedForPod(claim, pod);
}

/** The number of feasible nodes after which filtering stops: by default 420 of 1,000, and 500 of 5,000. */
function sampleSize(nodes: number, configuredPercentage: number): number {
  const percentage = configuredPercentage || Math.max(samplePercentageMin, 50 - Math.trunc(nodes / 125));
  return Math.max(sampleNodesMin, Math.trunc((nodes * percentage) / 100));
}

function firstRejection(filters: readonly Filter[]): Filter {
  return (node) => {
    for (const filter of filters) {
      const rejection = filter(node);
      if (rejection !== undefined) return rejection;
    }
    return undefined;
  };
}

/** The pod must fit both with and without the nominated pods that it may not displace: they might never arrive. */
function withNominatedPods({ key, shape, cache }: Cycle, filter: Filter): Filter {
  return (node) => {
    if (node.nominated.size === 0) return filter(node);
    const ahead = [...node.nominated].filter((placed) => placed.key !== key && placed.shape.priority >= shape.priority);
    for (const placed of ahead) cache.index.account(placed, 1);
    try {
      const rejection = filter(node);
      if (rejection !== undefined) return rejection;
    } finally {
      for (const placed of ahead) cache.index.account(placed, -1);
    }
    return filter(node);
  };
}

function preemptionMessage(preemption: Preemption | undefined): string {
  if (preemption === undefined) return "";
  if (preemption.kind === "found") {
    const { node, victims } = preemption;
    return ` preemption: found a potential placement for pod on node ${node.name}, preempting ${victims.length} victims`;
  }
  const outcome =
    preemption.kind === "ineligible" ? `not eligible due to ${preemption.reason}` : summarize(preemption.rejections);
  return ` preemption: ${outcome}.`;
}

/** For example `0/3 nodes are available: 1 Too many pods, 2 Insufficient cpu`. */
function summarize(rejections: readonly Rejection[], podReason?: string): string {
  const counts = new Map<string, number>();
  for (const { reasons } of rejections) for (const reason of reasons) counts.set(reason, (counts.get(reason) ?? 0) + 1);
  const counted = [...counts].map(([reason, count]) => `${count} ${reason}`).sort();
  return `0/${rejections.length} nodes are available: ${podReason ?? counted.join(", ")}`;
}
