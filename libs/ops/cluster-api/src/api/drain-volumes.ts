// Reads what `planVolumeDrain` needs, and stores the requests that it plans.
import { keepsStandbys, type Node, type PersistentVolume, type Pod } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import {
  concernsDrain,
  drainRequestPrefix,
  nodesByName,
  planVolumeDrain,
  withHandoverRequest,
  type DrainOptions,
  type SeenVolumes,
  type VolumeDrain,
} from "@triarch/plans";
import { listObjects } from "./list-objects.ts";
import { hasStatus, ifExists, objectKey } from "./objects.ts";

/** From the first step, for the controller manager to see the cordon. */
const settlingMs = 2_000;

export class DrainVolumes {
  readonly #node: string;
  #seen: SeenVolumes = new Map();
  #startedAtMs: number | undefined;

  constructor(node: string) {
    this.#node = node;
  }

  async step(kube: KubeClient, clock: Clock, options: DrainOptions): Promise<Pick<VolumeDrain, "held" | "awaited">> {
    this.#startedAtMs ??= clock.monotonicMs();
    const isSettled = clock.monotonicMs() - this.#startedAtMs >= settlingMs;
    const objects = await this.#read(kube, clock, options).catch((error: unknown) => {
      // A user who may evict pods and not list volumes drains as kubectl does.
      if (!hasStatus(error, 403) || options.movesAllVolumes === true) throw error;
    });
    if (objects === undefined) return { held: [], awaited: [] };
    const plan = planVolumeDrain({ ...objects, ...options, ...this.#known(clock), isSettled });
    this.#seen = plan.seen;
    for (const [index, volume] of plan.moves.entries()) {
      const id = `${drainRequestPrefix}${Math.floor(clock.nowMs()).toString(36)}-${volume.metadata?.resourceVersion}-${index}`;
      await kube
        .update(resourceRefs.persistentVolumes, withHandoverRequest(volume, { id, kind: "move" }))
        .catch((error: unknown) => {
          // The next step plans again.
          if (!hasStatus(error, 409) && !hasStatus(error, 404)) throw error;
        });
    }
    return plan;
  }

  #known(clock: Clock) {
    return { node: this.#node, seen: this.#seen, nowMs: clock.nowMs() };
  }

  /** @returns undefined if no volume concerns the drain */
  async #read(kube: KubeClient, clock: Clock, { movesAllVolumes }: DrainOptions) {
    const own = await ifExists(kube.get<Node>(resourceRefs.nodes, objectKey(this.#node)));
    if (!keepsStandbys(own) && movesAllVolumes !== true) return undefined;
    const volumes = await listObjects<PersistentVolume>(kube, resourceRefs.persistentVolumes);
    const concerned = volumes.filter((volume) => concernsDrain(volume, this.#known(clock)));
    if (concerned.length === 0 && !(movesAllVolumes === true && keepsStandbys(own))) return undefined;
    const pods: Pod[] = [];
    for (const namespace of new Set(concerned.flatMap(({ spec }) => spec?.claimRef?.namespace ?? [])))
      pods.push(...(await listObjects<Pod>(kube, resourceRefs.pods, { namespace })));
    return { volumes, pods, nodes: nodesByName(await listObjects<Node>(kube, resourceRefs.nodes)) };
  }
}
