// The kubelet's half of node failover (ADR 23). It tells the guard which pods may move, starts those only while the guard
// permits it, and stops them when it does not, as the guard itself does.
import { join } from "node:path";
import { timeText, type PersistentVolume, type Pod } from "@triarch/apimachinery";
import { messageOf, type Timer } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { NodeRuntime } from "@triarch/cri";
import {
  formatPodChoices,
  isTakenAway,
  mayBecomeFenced,
  mobilityOf,
  parsePermit,
  parsePodChoices,
  permission,
  permitFiles,
  type Permit,
  type PodChoice,
} from "@triarch/failover";
import type { SharedInformer } from "@triarch/informer";
import { bootIdOf } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { isTerminal, uidOf } from "../model/pod-containers.ts";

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
  readonly #platform: Platform;
  readonly #options: PodFenceOptions;
  readonly #bootId: string;
  readonly #choices: Map<string, PodChoice>;
  /** By uid: the epoch in which a claim has succeeded, and the claims and stops that are in flight. */
  readonly #claimed = new Map<string, string>();
  readonly #claiming = new Set<string>();
  readonly #stopping = new Set<string>();
  /** It runs only while there is a fenced pod. */
  #timer: Timer | undefined;
  #isSaved = true;
  #isClosed = false;
  /** Until `#choices` has every pod, there is no file, and the guard makes no commitment. */
  #isComplete: boolean;
  #permit: Permit | undefined;

  constructor(platform: Platform, options: PodFenceOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#bootId = bootIdOf(platform);
    const saved = parsePodChoices(this.#read(permitFiles.pods));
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
    const failure = this.#save();
    if (choice !== "fenced") return undefined;
    if (failure !== undefined) return `the node's guard cannot be told of it: ${failure}`;
    if (this.#permission() !== "run") return "the node's guard holds no lease";
    return this.#isClaimed(pod) ? undefined : "it may have moved to another node";
  }

  /** Nothing of the pod is left. */
  forget(uid: string): void {
    if (this.#choices.delete(uid)) this.#isSaved = false;
    this.#claimed.delete(uid);
    this.#save();
  }

  /** @param pods all that the API has for this node. @param isKnown false for one that went while no kubelet ran */
  follow(pods: Iterable<Pod>, isKnown: (uid: string) => boolean): void {
    for (const uid of this.#choices.keys()) if (!isKnown(uid)) this.forget(uid);
    if (this.#isComplete) return;
    for (const pod of pods) {
      const choice = this.#choose(pod);
      if (choice === undefined) return;
      this.#choices.set(uidOf(pod), choice);
    }
    this.#isComplete = true;
    this.#isSaved = false;
    this.#save();
  }

  close(): void {
    this.#isClosed = true;
    this.#watch();
  }

  #choose(pod: Pod): PodChoice | undefined {
    const { volumes } = this.#options;
    const earlier = this.#choices.get(uidOf(pod));
    const hasClaims =
      pod.spec?.volumes?.some(({ persistentVolumeClaim }) => persistentVolumeClaim !== undefined) === true;
    if (hasClaims && !volumes.hasSynced) return earlier;
    const mobility = mobilityOf(pod, (claim) => volumes.lister.byIndex("claim", claim)[0]);
    // The controller may have seen an owner that the pod no longer has.
    if (mobility === "fenced" || (mobility === "unowned" && earlier === "fenced")) return "fenced";
    return mayBecomeFenced(pod) ? "kept" : "other";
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
    } catch (error) {
      this.#options.logger.debug({ pod: `${namespace}/${name}`, error: messageOf(error) }, "cannot claim the pod");
    }
    this.#claiming.delete(uid);
  }

  #watch(): void {
    const isNeeded = !this.#isClosed && this.#choices.values().some((choice) => choice === "fenced");
    if (isNeeded === (this.#timer !== undefined)) return;
    this.#timer?.cancel();
    this.#timer = isNeeded ? this.#platform.timers.every(fencePollMs, () => this.#enforce()) : undefined;
  }

  #enforce(): void {
    const fenced = [...this.#choices].filter(([uid, choice]) => choice === "fenced" && !this.#stopping.has(uid));
    if (fenced.length === 0 || this.#permission() !== "stop") return;
    for (const [uid] of fenced) void this.#stop(uid);
  }

  async #stop(uid: string): Promise<void> {
    const { runtime, logger } = this.#options;
    this.#stopping.add(uid);
    try {
      const running = (await runtime.getPod(uid))?.containers.filter(({ state }) => state.kind === "running") ?? [];
      await Promise.all(running.map(({ id }) => runtime.stopContainer(id, 0)));
    } catch (error) {
      logger.warn({ uid, error: messageOf(error) }, "cannot stop a pod whose lease has run out");
    }
    this.#stopping.delete(uid);
  }

  #permission(): ReturnType<typeof permission> {
    this.#permit = parsePermit(this.#read(permitFiles.permit)) ?? this.#permit;
    return permission(this.#permit, { bootId: this.#bootId, uptimeMs: this.#platform.os.uptime() * 1_000 });
  }

  /** @returns the failure, if there is one */
  #save(): string | undefined {
    if (this.#isSaved) return undefined;
    this.#watch();
    if (!this.#isComplete) return undefined;
    const { files } = this.#platform;
    const file = join(this.#options.guardDir, permitFiles.pods);
    try {
      files.mkdirSync(this.#options.guardDir, { recursive: true, mode: 0o700 });
      files.writeFileSync(`${file}.new`, formatPodChoices(this.#choices), { mode: 0o600 });
      files.renameSync(`${file}.new`, file);
      this.#isSaved = true;
      return undefined;
    } catch (error) {
      return messageOf(error);
    }
  }

  #read(name: string): string {
    try {
      return this.#platform.files.readFileSync(join(this.#options.guardDir, name), "utf8");
    } catch {
      return "";
    }
  }
}
