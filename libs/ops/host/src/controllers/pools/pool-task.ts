// Keeps the NodePools. A sync can list every pod and evict some, so it runs beside the reconciler's passes.
import { listObjects, objectRefs } from "@triarch/cluster-api";
import { messageOf } from "@triarch/reporting";
import type { NodePool } from "@triarch/plans";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";
import type { NodePools } from "./node-pools.ts";

/** After a sync the task rests this many times as long as that took, which bounds its share of a core. */
const restFactor = 5;
/** Shorter than the gap after which the pools' timers start again. */
const restMsMax = 10_000;
const restWithoutPoolsMs = 5_000;

export class PoolTask implements LeaderTask {
  readonly name = "node-pools";
  #pools: NodePools | undefined;
  #dueAtMs = -Infinity;
  #isChanging = false;
  #failure: string | undefined;

  sync(pass: LeaderPass): Promise<boolean> {
    if (pass.clock.monotonicMs() >= this.#dueAtMs) void this.#run(pass);
    return Promise.resolve(this.#isChanging);
  }

  async #run(pass: LeaderPass): Promise<void> {
    const startedAtMs = pass.clock.monotonicMs();
    this.#dueAtMs = Infinity;
    try {
      const pools = await listObjects<NodePool>(pass.kube, objectRefs.nodePools);
      if (pools.length === 0) this.#pools = undefined;
      else this.#pools ??= new (await import("./node-pools.ts")).NodePools();
      this.#isChanging = (await this.#pools?.sync(pools, pass)) ?? false;
      this.#failure = undefined;
    } catch (error) {
      const line = `cannot sync the NodePools; retrying: ${messageOf(error)}`;
      if (line !== this.#failure && !pass.signal.aborted) pass.logger.warn({ error }, line);
      this.#failure = line;
    }
    const restMs = Math.min(restMsMax, restFactor * (pass.clock.monotonicMs() - startedAtMs));
    this.#dueAtMs = pass.clock.monotonicMs() + (this.#pools === undefined ? restWithoutPoolsMs : restMs);
  }
}
