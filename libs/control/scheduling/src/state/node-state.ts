// One node with running totals over its pods. CPU is in millicores, other resources in units.
import { type Amounts, amounts, type Labels, type Node, type Pod, type Taint } from "@triarch/apimachinery";
import { HostPorts } from "./host-ports.ts";
import { normalizedImage, type PodShape } from "./pod-shape.ts";

/** A pod that is bound, assumed or nominated to `node`. */
export interface PlacedPod {
  /** `namespace/name`. */
  readonly key: string;
  pod: Pod;
  readonly shape: PodShape;
  readonly node: NodeState;
  /** Increases with each pod that the cache receives. */
  readonly arrival: number;
}

/** The totals of one resource on one node. */
export interface Usage {
  allocatable: number;
  requested: number;
  scoringRequested: number;
}

const newUsage = (): Usage => ({ allocatable: 0, requested: 0, scoringRequested: 0 });
const absent: Readonly<Usage> = newUsage();

export class NodeState {
  readonly name: string;
  /** False while pods refer to a node that the cache has not seen, or that was deleted. */
  exists = false;
  labels: Labels = {};
  taints: readonly Taint[] = [];
  unschedulable = false;
  /** Of its Kubernetes release, if it reports one. */
  kubeletMinor: number | undefined;
  podsMax = 0;
  imageBytes: ReadonlyMap<string, number> = new Map();
  readonly pods = new Set<PlacedPod>();
  /** Preemptors that wait for their victims on this node to terminate. */
  readonly nominated = new Set<PlacedPod>();
  readonly hostPorts = new HostPorts();
  readonly #cpu = newUsage();
  readonly #memory = newUsage();
  readonly #resources = new Map([
    ["cpu", this.#cpu],
    ["memory", this.#memory],
  ]);

  constructor(name: string) {
    this.name = name;
  }

  /** CPU and memory are read several times per node and decision, so they bypass the map. */
  usage(resource: string): Readonly<Usage> {
    if (resource === "cpu") return this.#cpu;
    return resource === "memory" ? this.#memory : (this.#resources.get(resource) ?? absent);
  }

  /** One column of the totals, without zeros. */
  totals(column: keyof Usage): Amounts {
    return new Map(
      [...this.#resources].flatMap(([name, usage]) => (usage[column] === 0 ? [] : [[name, usage[column]]])),
    );
  }

  update(node: Node): void {
    this.exists = true;
    this.labels = node.metadata?.labels ?? {};
    this.taints = node.spec?.taints ?? [];
    this.unschedulable = node.spec?.unschedulable === true;
    const minor = /^v1\.(\d+)\./.exec(node.status?.nodeInfo?.kubeletVersion ?? "")?.[1];
    this.kubeletMinor = minor === undefined ? undefined : Number(minor);
    for (const usage of this.#resources.values()) usage.allocatable = 0;
    for (const [name, value] of amounts(node.status?.allocatable ?? node.status?.capacity))
      this.#writable(name).allocatable = value;
    this.podsMax = this.usage("pods").allocatable;
    this.imageBytes = new Map(
      (node.status?.images ?? []).flatMap(({ names = [], sizeBytes = 0 }) =>
        names.map((name) => [normalizedImage(name), sizeBytes]),
      ),
    );
  }

  /** Adds the pod to the totals (1) or removes it (-1). */
  account(placed: PlacedPod, sign: 1 | -1): void {
    const { requests, scoringRequests, hostPorts } = placed.shape;
    if (sign > 0) this.pods.add(placed);
    else this.pods.delete(placed);
    for (const port of hostPorts) this.hostPorts.add(port, sign);
    for (const [name, value] of scoringRequests) {
      const usage = this.#writable(name);
      if (Number.isSafeInteger(usage.scoringRequested)) {
        usage.requested += sign * (requests.get(name) ?? 0);
        usage.scoringRequested += sign * value;
      } else {
        // A pod with an absurd request was bound directly, and the total has lost precision.
        usage.requested = this.#sum("requests", name);
        usage.scoringRequested = this.#sum("scoringRequests", name);
      }
    }
  }

  #sum(field: "requests" | "scoringRequests", resource: string): number {
    return [...this.pods].reduce((sum, { shape }) => sum + (shape[field].get(resource) ?? 0), 0);
  }

  #writable(resource: string): Usage {
    let usage = this.#resources.get(resource);
    if (usage === undefined) this.#resources.set(resource, (usage = newUsage()));
    return usage;
  }
}
