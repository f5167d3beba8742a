// The placed pods grouped by shape, with the affinity terms they carry and the domain counters over them.
import type { Pod } from "@triarch/apimachinery";
import { assert } from "@triarch/base";
import { type CounterSpec, DomainCounter } from "./domain-counter.ts";
import type { NodeState, PlacedPod } from "./node-state.ts";
import { type AffinityTerm, compileShape, type PodShape, shapeKey } from "./pod-shape.ts";

/** Past this number `trim` drops the oldest counters; they are rebuilt when needed. */
const countersMax = 1_024;

interface Group {
  readonly shape: PodShape;
  /** Bound, assumed and nominated pods of this shape. */
  references: number;
  /** Those that occupy a node now. */
  readonly counted: Set<PlacedPod>;
  /** The counters that this shape contributes to, as of `countersVersion`. */
  counters: readonly DomainCounter<CounterSpec>[];
  countersVersion: number;
}

interface CarriedTerm {
  readonly term: AffinityTerm;
  /** How often each shape has the term. */
  readonly groups: Map<Group, number>;
  /** Of the pods that have the term. It lasts as long as the term, since one pod can have more than `countersMax`. */
  counter: DomainCounter | undefined;
}

export class PodIndex {
  /** The distinct affinity terms of all pods. */
  readonly terms = new Map<string, CarriedTerm>();
  readonly #groups = new Map<string, Group>();
  readonly #counters = new Map<string, DomainCounter<CounterSpec>>();
  #countersVersion = 0;

  get shapeCount(): number {
    return this.#groups.size;
  }

  /** Reuses the shape of an identical placed pod. */
  shapeOf(pod: Pod): PodShape {
    const key = shapeKey(pod);
    return this.#groups.get(key)?.shape ?? compileShape(pod, key);
  }

  retain(shape: PodShape): void {
    if (!this.#groups.has(shape.key)) {
      this.#groups.set(shape.key, { shape, references: 0, counted: new Set(), counters: [], countersVersion: -1 });
      this.#addTerms(this.#group(shape));
    }
    this.#group(shape).references += 1;
  }

  release(shape: PodShape): void {
    const group = this.#group(shape);
    group.references -= 1;
    if (group.references > 0) return;
    this.#groups.delete(shape.key);
    this.#removeTerms(group);
  }

  /** Adds a pod of a retained shape to its node and the counters (1), or removes it (-1). */
  account(placed: PlacedPod, sign: 1 | -1): void {
    const { shape, node } = placed;
    const group = this.#group(shape);
    node.account(placed, sign);
    if (sign > 0) group.counted.add(placed);
    else group.counted.delete(placed);
    if (group.countersVersion !== this.#countersVersion) {
      group.counters = [...this.#counters.values()].filter(({ spec }) => spec.occurrences(shape) > 0);
      group.countersVersion = this.#countersVersion;
    }
    for (const counter of group.counters) counter.add(node, sign * counter.spec.occurrences(shape));
    for (const { key } of shape.terms) this.terms.get(key)?.counter?.add(node, sign);
  }

  /** Counts the pods that have one of `terms` in their spec. Building the counter costs O(those pods). */
  carriers({ key, topologyKey }: AffinityTerm, nodes: readonly NodeState[]): DomainCounter {
    const carried = this.terms.get(key);
    assert(carried !== undefined, "no pod has the term");
    if (carried.counter !== undefined) return carried.counter;
    const counter = (carried.counter = new DomainCounter({ topologyKey }, nodes));
    for (const [{ counted }, occurrences] of carried.groups)
      for (const { node } of counted) counter.add(node, occurrences);
    return counter;
  }

  /** The counter stays current until the next `trim`. Building one costs O(shapes + matching pods). */
  counter(spec: CounterSpec, nodes: readonly NodeState[]): DomainCounter {
    const cached = this.#counters.get(spec.key);
    if (cached !== undefined) return cached;
    const counter = new DomainCounter(spec, nodes);
    for (const { shape, counted } of this.#groups.values()) {
      const occurrences = spec.occurrences(shape);
      if (occurrences > 0) for (const { node } of counted) counter.add(node, occurrences);
    }
    this.#counters.set(spec.key, counter);
    this.#countersVersion += 1;
    return counter;
  }

  /** Drops the oldest counters until `keep` remain. Must not be called during a decision. */
  trim(keep = countersMax): void {
    if (keep === 0) for (const carried of this.terms.values()) carried.counter = undefined;
    for (const key of this.#counters.keys()) {
      if (this.#counters.size <= keep) return;
      this.#counters.delete(key);
      this.#countersVersion += 1;
    }
  }

  #group(shape: PodShape): Group {
    const group = this.#groups.get(shape.key);
    assert(group !== undefined, "the shape is not retained");
    return group;
  }

  #addTerms(group: Group): void {
    for (const term of group.shape.terms) {
      const carried = this.terms.get(term.key) ?? { term, groups: new Map<Group, number>(), counter: undefined };
      this.terms.set(term.key, carried);
      carried.groups.set(group, (carried.groups.get(group) ?? 0) + 1);
    }
  }

  #removeTerms(group: Group): void {
    for (const { key } of group.shape.terms) {
      const groups = this.terms.get(key)?.groups;
      groups?.delete(group);
      if (groups?.size === 0) this.terms.delete(key);
    }
  }
}
