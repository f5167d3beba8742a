// The cluster as the scheduler sees it, updated one object at a time. Decisions are synchronous, so they read it in
// place and need no snapshot.
import type { Labels, Node, Pod } from "@triarch/apimachinery";
import type { CounterSpec, DomainCounter } from "./domain-counter.ts";
import { zoneLabel } from "./labels.ts";
import { NodeState, type PlacedPod } from "./node-state.ts";
import { PodIndex } from "./pod-index.ts";

/** Invariant: after any sequence of updates, decisions equal those on a cache built from the final objects. */
export class ClusterCache {
  readonly index = new PodIndex();
  readonly #nodes = new Map<string, NodeState>();
  readonly #pods = new Map<string, PlacedPod>();
  readonly #nominated = new Map<string, PlacedPod>();
  readonly #namespaceLabels = new Map<string, Labels>();
  readonly #images = new Map<string, { readonly sizeBytes: number; readonly nodes: number }>();
  #ordered: readonly NodeState[] | undefined;
  #arrivals = 0;

  /** The existing nodes, alternating between zones so that a sample of consecutive nodes covers all zones. */
  get nodes(): readonly NodeState[] {
    return (this.#ordered ??= interleaveZones([...this.#nodes.values()].filter((node) => node.exists)));
  }

  get namespaceLabels(): ReadonlyMap<string, Labels> {
    return this.#namespaceLabels;
  }

  node(name: string): NodeState | undefined {
    const node = this.#nodes.get(name);
    return node?.exists === true ? node : undefined;
  }

  /** A bound or assumed pod. */
  pod(key: string): PlacedPod | undefined {
    return this.#pods.get(key);
  }

  nominatedNode(key: string): NodeState | undefined {
    return this.#nominated.get(key)?.node;
  }

  /** The size that was reported first for an image, and the number of nodes that have it. */
  image(name: string): { readonly sizeBytes: number; readonly nodes: number } | undefined {
    return this.#images.get(name);
  }

  counter(spec: CounterSpec): DomainCounter {
    return this.index.counter(spec, this.nodes);
  }

  setNode(object: Node): void {
    const node = this.#nodeState(object.metadata?.name ?? "");
    const topology = (): string => JSON.stringify([node.exists, node.labels, node.taints]);
    const before = topology();
    if (node.exists) this.#countImages(node, -1);
    node.update(object);
    this.#countImages(node, 1);
    if (topology() !== before) this.#invalidateTopology();
  }

  /** The node's pods stay cached until they are removed: the node may be registered again. */
  removeNode(name: string): void {
    const node = this.node(name);
    if (node === undefined) return;
    this.#countImages(node, -1);
    node.exists = false;
    this.#dropIfUnused(node);
    this.#invalidateTopology();
  }

  /** @param labels undefined for a deleted namespace */
  setNamespace(name: string, labels: Labels | undefined): void {
    if (labels === undefined) this.#namespaceLabels.delete(name);
    else this.#namespaceLabels.set(name, labels);
    this.index.trim(0);
  }

  /**
   * Records that the pod occupies a node, and ends its nomination.
   * @returns whether anything that affects other pods changed
   */
  setPod(key: string, pod: Pod, nodeName: string): boolean {
    this.clearNomination(key);
    const shape = this.index.shapeOf(pod);
    const known = this.#pods.get(key);
    if (known?.shape === shape && known.node.name === nodeName) {
      known.pod = pod;
      return false;
    }
    this.removePod(key);
    const placed = { key, pod, shape, node: this.#nodeState(nodeName), arrival: this.#arrivals++ };
    this.#pods.set(key, placed);
    this.index.retain(shape);
    this.index.account(placed, 1);
    return true;
  }

  /** @returns whether the pod occupied a node */
  removePod(key: string): boolean {
    const placed = this.#pods.get(key);
    if (placed === undefined) return false;
    this.#pods.delete(key);
    this.index.account(placed, -1);
    this.index.release(placed.shape);
    this.#dropIfUnused(placed.node);
    return true;
  }

  /** Reserves the node for a pending pod against pods of equal or lower priority. */
  nominate(key: string, pod: Pod, nodeName: string): void {
    this.clearNomination(key);
    const placed = {
      key,
      pod,
      shape: this.index.shapeOf(pod),
      node: this.#nodeState(nodeName),
      arrival: this.#arrivals++,
    };
    this.#nominated.set(key, placed);
    this.index.retain(placed.shape);
    placed.node.nominated.add(placed);
  }

  /** @returns whether the pod was nominated */
  clearNomination(key: string): boolean {
    const placed = this.#nominated.get(key);
    if (placed === undefined) return false;
    this.#nominated.delete(key);
    this.index.release(placed.shape);
    placed.node.nominated.delete(placed);
    this.#dropIfUnused(placed.node);
    return true;
  }

  #nodeState(name: string): NodeState {
    let node = this.#nodes.get(name);
    if (node === undefined) this.#nodes.set(name, (node = new NodeState(name)));
    return node;
  }

  #dropIfUnused(node: NodeState): void {
    if (!node.exists && node.pods.size + node.nominated.size === 0) this.#nodes.delete(node.name);
  }

  #invalidateTopology(): void {
    this.#ordered = undefined;
    this.index.trim(0);
  }

  #countImages(node: NodeState, delta: 1 | -1): void {
    for (const [name, reportedBytes] of node.imageBytes) {
      const { sizeBytes = reportedBytes, nodes = 0 } = this.#images.get(name) ?? {};
      if (nodes + delta === 0) this.#images.delete(name);
      else this.#images.set(name, { sizeBytes, nodes: nodes + delta });
    }
  }
}

function interleaveZones(nodes: readonly NodeState[]): NodeState[] {
  return [...Map.groupBy(nodes, (node) => node.labels[zoneLabel]).values()]
    .flatMap((zone) => zone.map((node, rank) => ({ node, rank })))
    .sort((left, right) => left.rank - right.rank)
    .map(({ node }) => node);
}
