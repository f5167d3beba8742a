// Writes the requests of upgrades and maintenance to the Cluster object, and reads their progress while servers restart.
import { isDeepStrictEqual } from "node:util";
import { type ClusterConnection, type ClusterObject, objectRefs } from "@triarch/cluster-api";
import type { BalancedKubeClient, KubeClient } from "@triarch/client";
import { lifecycleProgress, type LifecycleProgress } from "@triarch/plans";
import { messageOf, OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { isTransient, readClusterObject } from "../cluster/objects.ts";

export interface LifecycleState extends LifecycleProgress {
  readonly object: ClusterObject;
}

const pollMs = 250;
/** Covers an election, and the first seconds of a cluster, in which the leader creates the object. */
const outageMsMax = 20_000;

export class LifecycleObject implements AsyncDisposable {
  readonly #platform: Platform;
  readonly #client: BalancedKubeClient;
  readonly #signal: AbortSignal | undefined;

  private constructor(platform: Platform, client: BalancedKubeClient, signal: AbortSignal | undefined) {
    this.#platform = platform;
    this.#client = client;
    this.#signal = signal;
  }

  static async open(cluster: ClusterConnection, signal: AbortSignal | undefined): Promise<LifecycleObject> {
    return new LifecycleObject(cluster.platform, await cluster.connect("triarch-lifecycle", 5_000), signal);
  }

  read(): Promise<LifecycleState> {
    return this.until((state) => state);
  }

  /** @param change is called again after a conflict or a lost response. Undefined deletes the request. */
  async request(name: "upgrade" | "maintenance", change: (stored: unknown) => unknown): Promise<void> {
    await this.until(async ({ object }) => {
      const stored = object.spec?.operations?.[name];
      const request = change(stored);
      if (isDeepStrictEqual(request, stored)) return true;
      const operations = { ...object.spec?.operations, [name]: request };
      return this.#client.update<ClusterObject>(objectRefs.clusters, {
        ...object,
        spec: { ...object.spec, operations },
      });
    });
  }

  /**
   * Polls until `probe` returns a value or the signal aborts. The leader enforces the operations' time limits.
   * @throws OperationError "unavailable" when the API has not worked for `patienceMs`
   */
  async until<T>(
    probe: (state: LifecycleState, client: KubeClient) => Promise<T | undefined> | T | undefined,
    patienceMs = outageMsMax,
  ): Promise<T> {
    for (let workedAtMs = this.#platform.clock.monotonicMs(); ; await this.#platform.timers.sleep(pollMs)) {
      this.#signal?.throwIfAborted();
      let problem = "no server runs operations";
      try {
        const object = await readClusterObject(this.#client);
        if (object?.status?.operations !== undefined) {
          const result = await probe({ object, ...lifecycleProgress(object.status.operations) }, this.#client);
          if (result !== undefined) return result;
          workedAtMs = this.#platform.clock.monotonicMs();
        }
      } catch (error) {
        if (!isTransient(error)) throw error;
        problem = `cannot use the API: ${messageOf(error)}`;
      }
      if (this.#platform.clock.monotonicMs() - workedAtMs > patienceMs)
        throw new OperationError("unavailable", problem, { remedy: "see `triarch status`" });
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#client.close();
  }
}

/** Ctrl-C ends only the command: the servers continue. */
export function explainInterruption(remedy: string): (cause: unknown) => never {
  return (cause) => {
    const isInterrupted = cause instanceof OperationError && cause.failure.code === "interrupted";
    throw isInterrupted ? new OperationError("interrupted", "interrupted", { remedy, cause }) : cause;
  };
}
