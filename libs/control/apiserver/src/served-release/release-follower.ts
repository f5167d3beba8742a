// Keeps this server's release in step with the other servers' (ADR 29).
import type { ServedRelease } from "@triarch/api";
import { kubernetesVersion } from "@triarch/apimachinery";
import { messageOf, type Timer } from "@triarch/base";
import type { StoreClient } from "@triarch/etcd-server";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { type PeerRelease, planRelease, type ReleasePlan } from "./plan.ts";
import { readReleaseRecord, writeReleaseRecord } from "./release-record.ts";

/** A server connects to its peers before it loads its API, which takes about this long. */
const periodMs = 1_000;
const ownMinor = Number(kubernetesVersion.minor);

export class ReleaseFollower {
  readonly #store: StoreClient;
  readonly #logger: Logger;
  #plan: ReleasePlan = { minor: ownMinor - 1, earlier: [], awaited: [] };
  #timer: Timer | undefined;
  /** The names of the tasks that are in flight. Each waits for itself only, so a write that hangs delays no decision. */
  readonly #running = new Set<string>();

  constructor(store: StoreClient, logger: Logger) {
    this.#store = store;
    this.#logger = logger;
  }

  get release(): ServedRelease {
    return this.#plan.minor === ownMinor ? "current" : "previous";
  }

  /** For GET /debug/release. */
  get report(): object {
    const { minor, earlier, awaited } = this.#plan;
    return { served: `1.${minor}`, implemented: `1.${ownMinor}`, earlier, awaited };
  }

  /** Makes the first decision. Call it after a linearizable read, and before this server stores any object. */
  async start(): Promise<void> {
    const { rows } = await this.#store.list("/registry/namespaces/", {
      limit: 1,
      countsAll: false,
      serializable: true,
    });
    const record = await this.#decide(rows.length === 0);
    // A server that finds objects and no record takes the cluster for one of an earlier release.
    await this.#attempt("record the Kubernetes release", record);
  }

  /** @param reconcile brings the server's own objects in line with a release. It is repeated until it has succeeded. */
  follow(platform: Platform, reconcile: (release: ServedRelease) => Promise<void>): void {
    let reconciled: ServedRelease | undefined;
    const reconcileIfChanged = async (): Promise<void> => {
      const { release } = this;
      if (release !== reconciled) await reconcile(release);
      reconciled = release;
    };
    const step = async (): Promise<void> => {
      void this.#attempt("record the Kubernetes release", await this.#decide(false));
      void this.#attempt("update the objects of the Kubernetes release", reconcileIfChanged);
    };
    this.#timer = platform.timers.poll(periodMs, () => void this.#attempt("decide on the Kubernetes release", step));
  }

  close(): void {
    this.#timer?.cancel();
  }

  /** @returns the write that the decision needs, if any */
  async #decide(isNewCluster: boolean): Promise<() => Promise<void>> {
    // The record is read first. A decision on older evidence than the record's then cannot replace it.
    const record = await readReleaseRecord(this.#store);
    const peers = await this.#peers();
    const plan = planRelease({ ownMinor, recordedMinor: record.minor, peers, isNewCluster });
    const isChanged = JSON.stringify(plan) !== JSON.stringify(this.#plan);
    this.#plan = plan;
    if (isChanged) this.#logger.info(this.report, `serving the API of Kubernetes 1.${plan.minor}`);
    return async () => {
      if (record.minor !== plan.minor) await writeReleaseRecord(this.#store, plan.minor, record);
    };
  }

  async #peers(): Promise<PeerRelease[]> {
    const { memberId, members, peerVersions = [] } = await this.#store.status();
    return members
      .filter(({ id }) => id !== memberId)
      .map(({ id, name }) => ({
        name: name === "" ? id.toString(16) : name,
        minor: peerVersions.find((peer) => peer.id === id)?.version,
      }));
  }

  /** The next period retries. Failures are those of the store, which its health checks report. */
  async #attempt(what: string, task: () => Promise<void>): Promise<void> {
    if (this.#running.has(what)) return;
    this.#running.add(what);
    try {
      await task();
    } catch (error) {
      this.#logger.debug({ error: messageOf(error) }, `cannot ${what}`);
    } finally {
      this.#running.delete(what);
    }
  }
}
