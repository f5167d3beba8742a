// The kubelet's half of node failover (ADR 23). It tells the guard which pods may move, starts those only while the guard
// permits it, and stops them when it does not, as the guard itself does.
import { timeText, type PersistentVolume, type Pod } from "@triarch/apimachinery";
import { messageOf, type Timer } from "@triarch/base";
import { type KubeClient, objectKey, resourceRefs, type SharedInformer } from "@triarch/client";
import type { ContainerRecord, NodeRuntime } from "@triarch/cri";
import {
  exclusiveClaims,
  guardTiming,
  hasStarted,
  isCleared,
  isFencedInPlace,
  isTakenAway,
  mayBecomeFenced,
  mobilityOf,
  permission,
  type Permit,
  type PodChoice,
} from "@triarch/failover";
import { bootIdOf, signalPodProcesses } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { graceSecondsOf, isStatic, isTerminal, uidOf } from "../model/pod-containers.ts";
import { FenceChallenges } from "./fence-challenges.ts";
import { FenceFiles } from "./fence-files.ts";
import { stopContainers, stopIfShuttingDown } from "./fence-shutdown.ts";
import { wasKilledAt } from "./fence-stop.ts";

export interface PodFenceOptions {
  readonly guardDir: string;
  readonly client: Pick<KubeClient, "patch">;
  readonly runtime: Pick<NodeRuntime, "getPod" | "stopContainer">;
  /** With the index `claim`. */
  readonly volumes: Pick<SharedInformer<PersistentVolume>, "lister" | "hasSynced">;
  readonly logger: Logger;
}

export const fencePollMs = 500;
/** Its message is the epoch in which the pod was claimed. */
const claimedCondition = "triarch.dev/Claimed";

export class PodFence {
  readonly challenges: FenceChallenges;
  readonly #platform: Platform;
  readonly #options: PodFenceOptions;
  readonly #files: FenceFiles;
  readonly #bootId: string;
  /** Until then, the guard may be starting too. */
  readonly #patientUntilMs: number;
  readonly #choices: Map<string, PodChoice>;
  /** By uid: the epoch in which a claim has succeeded, and the claims and stops that are in flight. */
  readonly #claimed = new Map<string, string>();
  readonly #claiming = new Set<string>();
  readonly #stopping = new Set<string>();
  /** By uid: the pods' own grace periods. */
  readonly #graceSeconds = new Map<string, number>();
  /** By uid: why the last claim has failed. */
  readonly #claimFailures = new Map<string, string>();
  /** By uid: the names of the pods that would wait for this machine. */
  readonly #local = new Map<string, string>();
  /** By uid: the kill that was noticed last, and its report until the API is back. */
  readonly #kills = new Map<string, { readonly atMs: number; report: (() => void) | undefined }>();
  /** The wall time at which this kubelet last found that the lease had run out. */
  #stoppedAtMs = -Infinity;
  #mustStop = false;
  /** It runs only while there is a fenced pod. */
  #timer: Timer | undefined;
  /** What the guard knows. While the list cannot be written, those pods can still restart. */
  #saved: ReadonlyMap<string, PodChoice> | undefined;
  #isSaved = true;
  #isClosed = false;
  /** Until `#choices` has every pod, there is no file, and the guard makes no commitment. */
  #isComplete: boolean;
  #permit: Permit | undefined;

  constructor(platform: Platform, options: PodFenceOptions) {
    this.#platform = platform;
    this.#options = options;
    this.challenges = new FenceChallenges(options);
    this.#bootId = bootIdOf(platform);
    this.#patientUntilMs = platform.clock.monotonicMs() + guardTiming.suspensionMs;
    this.#files = new FenceFiles(platform, options.guardDir);
    const saved = this.#files.readChoices();
    this.#saved = saved;
    this.#choices = new Map(saved);
    this.#isComplete = saved !== undefined;
    this.#watch();
  }

  /** Call it with every version of a pod, and again just before a container starts. @returns why none may start now */
  obstacleTo(pod: Pod): string | undefined {
    const uid = uidOf(pod);
    const choice = this.#choose(pod);
    if (choice === undefined) return "its volumes are not known yet";
    if (choice !== this.#choices.get(uid)) this.#isSaved = false;
    this.#choices.set(uid, choice);
    this.#graceSeconds.set(uid, graceSecondsOf(pod));
    this.#noteLocal(pod);
    const failure = this.#save();
    if (this.#awaitsClearance(pod)) return "another node may still write to its claim";
    if (choice !== "fenced") return undefined;
    if (failure !== undefined && this.#saved?.get(uid) !== "fenced")
      return `the node's guard cannot be told of it: ${failure}`;
    if (this.#permission() !== "run") return "the node's guard holds no lease";
    if (this.#isClaimed(pod)) return undefined;
    const claimFailure = this.#claimFailures.get(uid);
    const cause = claimFailure === undefined ? "" : `, and the node cannot write to it: ${claimFailure}`;
    return `it may have moved to another node${cause}`;
  }

  /**
   * Whether the end of a lease has killed one of these containers.
   * @param report is called once for each kill, when the node reaches the API again
   */
  hasKilled(uid: string, newest: readonly ContainerRecord[], report: () => void): boolean {
    if (this.#choices.get(uid) !== "fenced") return false;
    this.#permission();
    const times = [this.#stoppedAtMs, this.#permit?.killedAtMs ?? -Infinity];
    const atMs = times.find((time) => newest.some((container) => wasKilledAt(container, time)));
    if (atMs !== undefined && this.#kills.get(uid)?.atMs !== atMs) this.#kills.set(uid, { atMs, report });
    return atMs !== undefined;
  }

  /** Nothing of the pod is left. */
  forget(uid: string): void {
    if (this.#choices.delete(uid)) this.#isSaved = false;
    for (const byUid of [this.#claimed, this.#claimFailures, this.#graceSeconds, this.#local, this.#kills])
      byUid.delete(uid);
    this.#save();
  }

  /** @param pods all that the API has for this node. @param isKnown false for one that went while no kubelet ran */
  follow(pods: Iterable<Pod>, isKnown: (uid: string) => boolean): void {
    for (const uid of this.#choices.keys()) if (!isKnown(uid)) this.forget(uid);
    if (this.#isComplete) {
      // A pod that has finished starts no container, so `obstacleTo` does not see its last version.
      for (const pod of pods) if (this.#local.has(uidOf(pod))) this.#noteLocal(pod);
      return void this.#save();
    }
    for (const pod of pods) {
      const choice = this.#choose(pod);
      if (choice === undefined) return;
      this.#choices.set(uidOf(pod), choice);
    }
    this.#isComplete = true;
    this.#isSaved = false;
    this.#save();
  }

  /** The grace that the pod gets when the machine shuts down, whatever its priority. 0 unless it is fenced. */
  shutdownGraceSeconds(uid: string): number {
    if (this.#choices.get(uid) !== "fenced") return 0;
    return Math.min(this.#graceSeconds.get(uid) ?? Infinity, guardTiming.shutdownGraceMs / 1_000);
  }

  /** For the kubelet's exit, when nothing starts containers any more. */
  stopIfShuttingDown(): Promise<void> {
    const graces = this.#fencedUids().map((uid) => [uid, this.shutdownGraceSeconds(uid)] as const);
    return stopIfShuttingDown(this.#platform, this.#options, new Map(graces));
  }

  close(): void {
    this.#isClosed = true;
    this.#watch();
  }

  #choose(pod: Pod): PodChoice | undefined {
    const { volumes } = this.#options;
    if (isFencedInPlace(pod) && !isStatic(pod)) return "fenced";
    const earlier = this.#choices.get(uidOf(pod));
    const hasClaims =
      pod.spec?.volumes?.some(({ persistentVolumeClaim }) => persistentVolumeClaim !== undefined) === true;
    if (hasClaims && !volumes.hasSynced) return earlier;
    const mobility = mobilityOf(pod, this.#volumeOf);
    // The controller may have seen an owner that the pod no longer has.
    if (mobility === "fenced" || (mobility === "unowned" && earlier === "fenced")) return "fenced";
    return mayBecomeFenced(pod) ? "kept" : "other";
  }

  readonly #volumeOf = (claim: string): PersistentVolume | undefined =>
    this.#options.volumes.lister.byIndex("claim", claim)[0];

  /** The user of a pod that is fenced in place knows that it does not move. */
  #noteLocal(pod: Pod): void {
    const isLocal =
      mobilityOf(pod, this.#volumeOf) === "local" && !isFencedInPlace(pod) && !isStatic(pod) && !isTerminal(pod.status);
    if (isLocal === this.#local.has(uidOf(pod))) return;
    if (isLocal) this.#local.set(uidOf(pod), objectKey(pod));
    else this.#local.delete(uidOf(pod));
    this.#isSaved = false;
  }

  #awaitsClearance(pod: Pod): boolean {
    if (isCleared(pod) || hasStarted(pod) || exclusiveClaims(pod, this.#volumeOf).length === 0) return false;
    this.#permission();
    return this.#permit === undefined || this.#permit.isGated === true;
  }

  /** A write to the pod makes the controller's conditional write fail, or finds that it has succeeded. */
  #isClaimed(pod: Pod): boolean {
    const uid = uidOf(pod);
    const { epoch } = this.#permit ?? {};
    const stored = pod.status?.conditions?.find(({ type }) => type === claimedCondition)?.message;
    if (isTakenAway(pod)) return false;
    if (epoch === undefined || epoch === this.#claimed.get(uid) || epoch === stored) return true;
    if (!this.#claiming.has(uid)) void this.#claim(pod, epoch);
    return false;
  }

  async #claim(pod: Pod, epoch: string): Promise<void> {
    const { namespace = "", name = "", uid = "" } = pod.metadata ?? {};
    const condition = {
      type: claimedCondition,
      status: "True",
      message: epoch,
      lastTransitionTime: timeText(this.#platform.clock.nowMs()),
    };
    const patch = { metadata: { uid }, status: { conditions: [condition] } };
    this.#claiming.add(uid);
    try {
      const stored = await this.#options.client.patch<Pod>(resourceRefs.pods, { namespace, name }, patch, {
        type: "strategic",
        subresource: "status",
      });
      if (!isTerminal(stored.status) && !isTakenAway(stored) && this.#choices.has(uid)) this.#claimed.set(uid, epoch);
      this.#claimFailures.delete(uid);
    } catch (error) {
      const failure = messageOf(error);
      if (!this.#claimFailures.has(uid))
        this.#options.logger.warn({ pod: `${namespace}/${name}`, error: failure }, "cannot claim the pod; retrying");
      if (this.#choices.has(uid)) this.#claimFailures.set(uid, failure);
    }
    this.#claiming.delete(uid);
  }

  #watch(): void {
    const isNeeded = !this.#isClosed && this.#choices.values().some((choice) => choice === "fenced");
    if (isNeeded === (this.#timer !== undefined)) return;
    this.#timer?.cancel();
    this.#timer = isNeeded ? this.#platform.timers.every(fencePollMs, () => this.#enforce()) : undefined;
  }

  #fencedUids(): readonly string[] {
    return [...this.#choices].filter(([, choice]) => choice === "fenced").map(([uid]) => uid);
  }

  #enforce(): void {
    const fenced = this.#fencedUids();
    const allowed = this.#permission();
    const awaitsGuard =
      this.#permit?.standing === "committed" && this.#platform.clock.monotonicMs() < this.#patientUntilMs;
    if (allowed === "stop" && awaitsGuard) this.#suspend(fenced);
    else if (allowed === "stop") this.#kill(fenced);
    if (allowed !== "run") return;
    for (const kill of this.#kills.values()) {
      kill.report?.();
      kill.report = undefined;
    }
  }

  /** The guard will find the same expired lease, and resume or kill them, unless it has renewed just now. */
  #suspend(uids: readonly string[]): void {
    signalPodProcesses(this.#platform, uids, "SIGSTOP");
    if (this.#permission() === "run") signalPodProcesses(this.#platform, uids, "SIGCONT");
  }

  /** Unless the guard has acted, a signal comes first, because the runtime may hang. */
  #kill(uids: readonly string[]): void {
    if (this.#permit?.standing === "committed") signalPodProcesses(this.#platform, uids, "SIGKILL");
    for (const uid of uids) if (!this.#stopping.has(uid)) void this.#stop(uid);
  }

  async #stop(uid: string): Promise<void> {
    this.#stopping.add(uid);
    await stopContainers(this.#options, uid, 0);
    this.#stopping.delete(uid);
  }

  #permission(): ReturnType<typeof permission> {
    this.#permit = this.#files.readPermit() ?? this.#permit;
    const allowed = permission(this.#permit, { bootId: this.#bootId, uptimeMs: this.#platform.os.uptime() * 1_000 });
    if (allowed === "stop" && !this.#mustStop) this.#stoppedAtMs = this.#platform.clock.nowMs();
    this.#mustStop = allowed === "stop";
    return allowed;
  }

  /** @returns the failure, if there is one */
  #save(): string | undefined {
    if (this.#isSaved) return undefined;
    this.#watch();
    if (!this.#isComplete) return undefined;
    try {
      this.#files.writeChoices(this.#choices, [...this.#local.values()]);
      this.#saved = new Map(this.#choices);
      this.#isSaved = true;
      return undefined;
    } catch (error) {
      return messageOf(error);
    }
  }
}
