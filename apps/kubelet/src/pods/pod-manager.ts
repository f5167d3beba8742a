// All pods of the node. Each change in the API, a manifest or the runtime goes to its pod's worker. A periodic relist finds
// missed changes, and removes containers, files and claims that belong to no pod.
import type { Pod } from "@triarch/apimachinery";
import { readCheckpoints, type Checkpoint } from "./checkpoint.ts";
import { isStatic, uidOf, type PodFailure } from "../model/pod-containers.ts";
import type { PodContext } from "./pod-context.ts";
import { PodWorker } from "./pod-worker.ts";
import { SerialTask } from "../model/serial-task.ts";

const relistMs = 10_000;
/** The longest wait for calls in flight at shutdown. The next kubelet continues from what it finds. */
const closeMs = 3_000;
const doubtAfterMs = 60_000;
const orphanGraceSeconds = 10;

export class PodManager {
  readonly #context: PodContext;
  readonly #relists: SerialTask;
  /** These three are keyed by pod uid. */
  readonly #desired = new Map<string, Pod>();
  readonly #workers = new Map<string, PodWorker>();
  #fingerprints = new Map<string, string>();
  readonly #listeners = new Set<(uid: string) => void>();
  #closed = false;

  constructor(context: PodContext) {
    this.#context = context;
    this.#relists = new SerialTask(context.timers, async () => {
      await this.#relist().catch((error: unknown) => context.logger.warn({ error: String(error) }, "relist failed"));
      return relistMs;
    });
  }

  /** Takes over the pods of the previous kubelet. Call it before the first `update`. */
  async start(signal: AbortSignal): Promise<void> {
    const { runtime, directories, claims, devices } = this.#context;
    for (const source of [runtime, claims, devices])
      source?.subscribe((uid) => this.#workers.get(uid)?.runtimeChanged(), signal);
    for (const checkpoint of directories === undefined
      ? []
      : await readCheckpoints(this.#context.platform, directories, this.#context.logger)) {
      // A kubelet that was killed together with its helper may have left it paused.
      await this.#context.cgroups?.thaw(uidOf(checkpoint.pod));
      this.#add(checkpoint.pod, checkpoint);
    }
    this.relist();
  }

  /** Leaves the containers running. */
  async close(): Promise<void> {
    this.#closed = true;
    const closed = Promise.all([this.#relists, ...this.#workers.values()].map((part) => part.close()));
    await Promise.race([closed, this.#context.platform.timers.sleep(closeMs, { ref: false })]);
  }

  update(pod: Pod): void {
    this.#desired.set(uidOf(pod), pod);
    const worker = this.#workers.get(uidOf(pod));
    if (worker === undefined) this.#add(pod);
    else if (!worker.isGone) worker.update(pod);
    this.#notify(uidOf(pod));
  }

  remove(pod: Pod): void {
    this.#desired.delete(uidOf(pod));
    this.#workers.get(uidOf(pod))?.remove(pod);
    this.#notify(uidOf(pod));
  }

  evict(pod: Pod, failure: PodFailure, graceSeconds = 0): void {
    this.terminate(pod, failure, graceSeconds);
  }

  terminate(pod: Pod, failure: PodFailure, graceSeconds: number): void {
    this.#workers.get(uidOf(pod))?.terminate(failure, graceSeconds);
  }

  relist(): void {
    this.#relists.request();
  }

  /** The pods with their current status, which may be ahead of the API's. */
  pods(state?: PodWorker["state"]): readonly Pod[] {
    return [...this.#workers.values()]
      .filter((worker) => (state === undefined ? !worker.isGone : worker.state === state))
      .map((worker) => worker.pod);
  }

  /** Also those that are gone from the API, and still terminating. */
  allPods(): readonly Pod[] {
    return [...this.#workers.values()].map((worker) => worker.pod);
  }

  /** Of the pods that the API or a manifest assigns to this node, sorted. */
  uids(): readonly string[] {
    return [...this.#desired.keys()].sort();
  }

  /** One of `uids`, with the status that this kubelet computed last. */
  localPod(uid: string): Pod | undefined {
    return this.#desired.has(uid) ? this.#workers.get(uid)?.localPod : undefined;
  }

  /** Calls the listener whenever `localPod` may have changed, until the signal aborts. */
  onChange(listener: (uid: string) => void, signal: AbortSignal): void {
    if (signal.aborted) return;
    this.#listeners.add(listener);
    signal.addEventListener("abort", () => this.#listeners.delete(listener));
  }

  worker(uid: string): PodWorker | undefined {
    return this.#workers.get(uid);
  }

  runningWorkers(): readonly PodWorker[] {
    return [...this.#workers.values()].filter(({ state }) => state === "running");
  }

  /** If a static pod and an API pod share a name, the API shows the latter. */
  find(namespace: string, name: string): Pod | undefined {
    const found = this.pods().filter(({ metadata }) => metadata?.namespace === namespace && metadata.name === name);
    return found.find((pod) => !isStatic(pod)) ?? found[0];
  }

  #notify(uid: string): void {
    for (const listener of this.#listeners) listener(uid);
  }

  #add(pod: Pod, checkpoint?: Checkpoint): PodWorker | undefined {
    if (this.#closed) return undefined;
    const uid = uidOf(pod);
    const onRemoved = (): void => {
      this.#workers.delete(uid);
      this.#context.fence?.forget(uid);
      this.#context.holder.forget(uid);
      // A static pod's manifest can come back, and so can a pod after a restore.
      const again = this.#desired.get(uid);
      if (again !== undefined) this.#add(again);
    };
    const worker = new PodWorker(this.#context, pod, { checkpoint, onRemoved, onChanged: () => this.#notify(uid) });
    this.#workers.set(uid, worker);
    return worker;
  }

  async #relist(): Promise<void> {
    const { runtime, directories, claims, isSynced, logger, health } = this.#context;
    const before = new Set(this.#workers.keys());
    const listed = this.#context.metrics?.relistStarted();
    health.waiting("relist", "the container runtime has not listed its containers");
    const found = await runtime.listPods().finally(listed);
    health.progressed("relist");
    // If any other pod can be read, the fault is one pod's and not the node's.
    const isInDoubt = health.waitedMs("podStates") >= doubtAfterMs;
    if (this.#workers.size === 0) health.progressed("podStates");
    const previous = this.#fingerprints;
    this.#fingerprints = new Map(found.map(({ pod, fingerprint }) => [pod.uid, fingerprint]));
    for (const [uid, worker] of this.#workers) {
      if (isInDoubt || previous.get(uid) !== this.#fingerprints.get(uid)) worker.runtimeChanged();
    }
    health.waiting("cleanUp", "the clean-up of the pods' networks and logs has not ended");
    // One container that the runtime cannot handle must not keep the orphans from being removed.
    await runtime.collectGarbage().catch((error: unknown) => logger.warn({ error: String(error) }, "clean-up failed"));
    health.progressed("cleanUp");
    if (!isSynced()) return;
    for (const [uid, worker] of this.#workers) if (!this.#desired.has(uid) && !worker.isGone) worker.remove();
    const withFiles = (await directories?.pods()) ?? [];
    for (const uid of new Set([...this.#fingerprints.keys(), ...withFiles, ...(claims?.podUids() ?? [])])) {
      if (this.#workers.has(uid) || before.has(uid)) continue;
      const identity = found.find(({ pod }) => pod.uid === uid)?.pod ?? { uid };
      logger.info(identity, "removing an orphaned pod");
      this.#add({ metadata: { ...identity, deletionGracePeriodSeconds: orphanGraceSeconds } })?.remove();
    }
    this.#context.holder.noteListed(new Set(this.#fingerprints.keys()));
    this.#context.fence?.follow(this.#desired.values(), (uid) => this.#workers.has(uid));
  }
}
