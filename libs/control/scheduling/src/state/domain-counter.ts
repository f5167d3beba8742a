// Counts matching pods per topology domain (a zone, a host). The cache keeps a counter current as pods come and go,
// so spread constraints and affinity terms never scan pods.
import { ownLabel } from "./labels.ts";
import type { NodeState } from "./node-state.ts";
import type { PodShape } from "./pod-shape.ts";

/** The domains in which pods are counted. */
export interface Topology {
  readonly topologyKey: string;
  /** Restricts the nodes. It may depend only on a node's name, labels and taints. */
  readonly includes?: (node: NodeState) => boolean;
}

export interface CounterSpec extends Topology {
  /** Equal for specs that count the same pods on the same nodes. */
  readonly key: string;
  /** How many times a pod of this shape counts; usually 0 or 1. */
  readonly occurrences: (shape: PodShape) => number;
}

export class DomainCounter<Spec extends Topology = Topology> {
  readonly spec: Spec;
  /** The sum over all domains. */
  total = 0;
  readonly #nodes: readonly NodeState[];
  /** Domains without pods are left out. */
  readonly #counts = new Map<string, number>();
  #domains: number | undefined;
  #minimum: number | undefined;

  constructor(spec: Spec, nodes: readonly NodeState[]) {
    this.spec = spec;
    this.#nodes = nodes;
  }

  /** The count in the node's domain; undefined if the node lacks the topology label. */
  at(node: NodeState): number | undefined {
    const domain = ownLabel(node.labels, this.spec.topologyKey);
    return domain === undefined ? undefined : (this.#counts.get(domain) ?? 0);
  }

  /** The number of domains among the included nodes. */
  get domains(): number {
    return (this.#domains ??= new Set(this.#nodes.flatMap((node) => this.#includedDomain(node) ?? [])).size);
  }

  /** The count of the emptiest domain. */
  get minimum(): number {
    if (this.total === 0 || this.#counts.size < this.domains) return 0;
    return (this.#minimum ??= Math.min(...this.#counts.values()));
  }

  add(node: NodeState, delta: number): void {
    const domain = this.#includedDomain(node);
    if (domain === undefined) return;
    const count = (this.#counts.get(domain) ?? 0) + delta;
    if (count === 0) this.#counts.delete(domain);
    else this.#counts.set(domain, count);
    this.total += delta;
    this.#minimum = undefined;
  }

  #includedDomain(node: NodeState): string | undefined {
    return node.exists && this.spec.includes?.(node) !== false
      ? ownLabel(node.labels, this.spec.topologyKey)
      : undefined;
  }
}
