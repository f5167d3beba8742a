// Reads and writes the Cluster object while servers restart.
import { isDeepStrictEqual } from "node:util";
import type { KubeClient } from "@triarch/client";
import type { RolloutStatus, SharedSettings } from "@triarch/plans";
import { objectRefs, type ClusterObject } from "@triarch/cluster-api";
import { durationText, messageOf, OperationError } from "@triarch/reporting";
import { pollUntil, type Platform } from "@triarch/platform";
import { isTransient, readClusterObject } from "../cluster/objects.ts";

export interface SettingsState {
  readonly object: ClusterObject;
  readonly generation: number;
  readonly spec: SharedSettings;
  readonly rollout: RolloutStatus;
}

const pollMs = 200;
/** Covers an election, and the first seconds of a cluster, in which the leader creates the object. */
const requestPatienceMs = 20_000;

export class SettingsObject {
  readonly #platform: Platform;
  readonly #client: KubeClient;
  readonly #signal: AbortSignal | undefined;

  constructor(platform: Platform, client: KubeClient, signal: AbortSignal | undefined) {
    this.#platform = platform;
    this.#client = client;
    this.#signal = signal;
  }

  read(): Promise<SettingsState> {
    return this.until(async (state) => state, requestPatienceMs);
  }

  /** @returns the generation that has `settings`. @throws OperationError if they are no longer those of `base` */
  write(base: SettingsState, settings: SharedSettings): Promise<number> {
    return this.until(async ({ object, generation, spec }) => {
      // This also recognises an earlier attempt whose response was lost.
      if (isDeepStrictEqual(spec, settings)) return generation;
      if (!isDeepStrictEqual(spec, base.spec)) throw changedMeanwhile();
      return (
        await this.#client.update<ClusterObject>(objectRefs.clusters, { ...object, spec: { ...object.spec, settings } })
      ).metadata.generation;
    }, requestPatienceMs);
  }

  /** Polls until `probe` returns a value, through conflicts and unavailable servers. */
  async until<T>(probe: (state: SettingsState) => Promise<T | undefined>, timeoutMs: number): Promise<T> {
    let failure: unknown;
    const found = await pollUntil(this.#platform, { timeoutMs, intervalMs: pollMs, signal: this.#signal }, async () => {
      try {
        const state = await this.#readOnce();
        const result = state && (await probe(state));
        if (result !== undefined) return result;
        failure = state === undefined ? noClusterObject() : noProgress(state.rollout, timeoutMs);
      } catch (cause) {
        if (!isTransient(cause)) throw cause;
        failure = new OperationError("unavailable", `cannot use the API: ${messageOf(cause)}`, {
          remedy: "see `triarch status`",
          cause,
        });
      }
      return undefined;
    });
    if (found === undefined) throw failure;
    return found;
  }

  async #readOnce(): Promise<SettingsState | undefined> {
    const object = await readClusterObject(this.#client);
    const rollout = object?.status?.rollout;
    if (object === undefined || rollout === undefined) return undefined;
    return { object, generation: object.metadata.generation ?? 0, spec: object.spec?.settings ?? {}, rollout };
  }
}

export function changedMeanwhile(): OperationError {
  return new OperationError("rejected", "another client has changed the settings meanwhile", {
    remedy: "see `triarch config get`, and repeat the change if it is missing",
  });
}

function noClusterObject(): OperationError {
  return new OperationError("unsupported", "there is no Cluster object yet", {
    remedy: "see `triarch status`, and repeat the command",
  });
}

function noProgress({ message }: RolloutStatus, timeoutMs: number): OperationError {
  return new OperationError("timeout", `no progress in ${durationText(timeoutMs)}${message && `: ${message}`}`, {
    remedy: "the change stays requested; `triarch status` names what it waits for",
  });
}
