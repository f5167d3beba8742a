// Syncs every NodePool. It is loaded only when one exists, because it brings the scheduler's plugins.
import { listObjects } from "@triarch/cluster-api";
import type { Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { messageOf } from "@triarch/reporting";
import type { NodePool } from "@triarch/plans";
import type { LeaderPass } from "../leader-task.ts";
import { Autoscaler } from "./autoscaler.ts";
import { readPoolClaims } from "./pool-claims.ts";
import { PoolController } from "./pool-controller.ts";

export class NodePools {
  readonly #autoscaler = new Autoscaler();
  /** By the pool's uid. */
  #controllers = new Map<string, PoolController>();

  /** One pool's failure does not hold up the others. @returns whether a pool is changing */
  async sync(pools: readonly NodePool[], pass: LeaderPass): Promise<boolean> {
    const uids = pools.map(({ metadata }) => metadata.uid ?? "");
    this.#controllers = new Map(uids.map((uid) => [uid, this.#controllers.get(uid) ?? new PoolController(pass)]));
    const listed = await listObjects<Node>(pass.kube, resourceRefs.nodes);
    const nodes = new Map(listed.map((node) => [node.metadata?.name ?? "", node]));
    const held = await readPoolClaims(pass.kube, pools, nodes);
    const advice = await this.#autoscaler.advise(pass, pools, listed, held);
    const failures: string[] = [];
    let isChanging = false;
    for (const pool of pools) {
      try {
        const controller = this.#controllers.get(pool.metadata.uid ?? "");
        if (await controller?.sync(pool, { ...pass, nodes, ...held, advice })) isChanging = true;
      } catch (error) {
        failures.push(`${pool.metadata.name}: ${messageOf(error)}`);
      }
    }
    if (failures.length > 0) throw new Error(failures.join("; "));
    return isChanging;
  }
}
