// Lets a pod start only when no other pod of its name or its single-writer claims may be running (ADR 23). The kubelet
// knows that of its own node. For the other machines it reports to the API server, which keeps the holder records.
import type { PersistentVolume, Pod } from "@triarch/apimachinery";
import { backoffDelayMs, messageOf } from "@triarch/base";
import { allowsOnePod, claimsOf, hasSingleWriter, mayNeedHolder, type PodName } from "@triarch/failover";
import { objectKey, type Lister } from "@triarch/client";
import type { Logger } from "@triarch/telemetry";
import { isStatic, uidOf } from "../model/pod-containers.ts";
import { SerialTask } from "../model/serial-task.ts";
import { HolderClient, type HolderClientOptions } from "./holder-client.ts";
import type { PodView } from "./pod-runner.ts";

export interface PodHolderOptions extends HolderClientOptions {
  /** With the index `claim`. */
  readonly volumes: Pick<Lister<PersistentVolume>, "byIndex">;
  readonly logger: Logger;
}

/** A pod that has not terminated. */
interface Entry {
  pod: Pod;
  wake: () => void;
  /** "unseen": the runtime has not been read for it. "held": it may have processes, and may start more. */
  state: "unseen" | "idle" | "wanted" | "held";
  isEnding: boolean;
  /** Why the last report has not let it start. */
  refusal: string | undefined;
}

/** A predecessor on another node is usually released within moments. */
const retry = { firstMs: 50, maxMs: 2_000 };
/** A change and a restore cause a report at once. This one repairs a record that was deleted by mistake. */
const refreshMs = 60_000;
/** During an upgrade, the next server may keep records. */
const unrecordedRetryMs = 5_000;

export class PodHolder {
  readonly #options: PodHolderOptions;
  readonly #client: HolderClient;
  readonly #reports: SerialTask;
  /** By uid. */
  readonly #entries = new Map<string, Entry>();
  /** The uids in the runtime's last list. Until every pod of the node is known, there is none and nothing is reported. */
  #inRuntime: ReadonlySet<string> | undefined;
  #attempts = 0;

  constructor(options: PodHolderOptions) {
    this.#options = options;
    this.#client = new HolderClient(options);
    this.#reports = new SerialTask(options.timers, () => this.#report());
  }

  /** Call it with every version of a pod that has not terminated. @param wake is called when it may be able to start */
  follow(pod: Pod, wake: () => void): void {
    const entry = this.#entries.get(uidOf(pod));
    if (entry === undefined)
      return void this.#entries.set(uidOf(pod), { pod, wake, state: "unseen", isEnding: false, refusal: undefined });
    const wasReported = isReported(entry.pod);
    entry.pod = pod;
    if (isReported(pod) !== wasReported) this.reportAgain();
  }

  /** Every pod that the runtime has is being followed. */
  noteListed(uids: ReadonlySet<string>): void {
    if (this.#inRuntime === undefined) this.reportAgain();
    this.#inRuntime = uids;
  }

  /** @param isFenced the guard allows no start, so a proof may release the pod once it has stopped */
  observe({ pod, sandboxes, containers }: PodView, facts: { isFenced: boolean; wantsStart: boolean }): void {
    const entry = this.#entries.get(uidOf(pod));
    if (entry === undefined) return;
    const isRunning = containers.some(({ state }) => state.kind === "running");
    const wasHeld = entry.state === "held" || (entry.state === "unseen" && sandboxes.some(({ ready }) => ready));
    if (isRunning || (wasHeld && !facts.isFenced)) this.#change(entry, "held");
    else if (facts.isFenced || !facts.wantsStart) this.#change(entry, "idle");
    else this.#change(entry, isReported(pod) || this.#rivalOf(entry) !== undefined ? "wanted" : "held");
  }

  /** @returns why no container of the pod may start now */
  obstacleTo(pod: Pod): string | undefined {
    const entry = this.#entries.get(uidOf(pod));
    if (entry?.state === "held") return undefined;
    const rival = entry && this.#rivalOf(entry);
    if (rival !== undefined) return `${objectKey(rival.pod)}, which has its name or its claim, still runs on this node`;
    return entry?.refusal ?? "the API has not confirmed that it runs nowhere else";
  }

  noteEnding(uid: string): void {
    const entry = this.#entries.get(uid);
    if (entry !== undefined) entry.isEnding = true;
  }

  /** The pod has no process left, and starts none. */
  forget(uid: string): void {
    const entry = this.#entries.get(uid);
    if (entry === undefined) return;
    this.#entries.delete(uid);
    const waiting = [...this.#entries.values()].filter(({ state }) => state === "wanted");
    for (const { wake } of waiting) wake();
    if (isReported(entry.pod) || waiting.length > 0) this.reportAgain();
  }

  reportAgain(): void {
    this.#attempts = 0;
    this.#reports.request();
  }

  close(): void {
    void this.#reports.close();
  }

  #change(entry: Entry, state: Entry["state"]): void {
    if (entry.state === state) return;
    const isNews = entry.state !== "unseen" || state !== "idle" || this.#mayRun(entry);
    entry.state = state;
    entry.refusal = undefined;
    if (isNews && isReported(entry.pod)) this.reportAgain();
  }

  #mayRun({ state, pod }: Entry): boolean {
    return state === "held" || (state === "unseen" && this.#inRuntime?.has(uidOf(pod)) !== false);
  }

  /** Pods that both stay may share a claim on one node, as in Kubernetes, unless it allows only one pod. */
  #rivalOf(entry: Entry): Entry | undefined {
    const volumeOf = (claim: string) => this.#options.volumes.byIndex("claim", claim)[0];
    const [key, namespace] = [objectKey(entry.pod), entry.pod.metadata?.namespace];
    const claims = claimsOf(entry.pod).filter((claim) => hasSingleWriter(volumeOf(claim)));
    return this.#entries.values().find((other) => {
      if (other === entry || other.pod.metadata?.namespace !== namespace || !this.#mayRun(other)) return false;
      if (other.isEnding && objectKey(other.pod) === key) return true;
      const shared = isOrphan(other.pod) ? claims : claimsOf(other.pod).filter((claim) => claims.includes(claim));
      return shared.some((claim) => other.isEnding || allowsOnePod(volumeOf(claim)));
    });
  }

  /** @returns the delay until the next report */
  async #report(): Promise<number | undefined> {
    if (this.#inRuntime === undefined) return undefined;
    const entries = [...this.#entries.values()].filter(({ pod }) => isReported(pod));
    const isWaiting = (entry: Entry): boolean =>
      entry.state === "wanted" && !entry.isEnding && this.#rivalOf(entry) === undefined;
    const wanted = entries.filter(isWaiting);
    const running = entries.filter((entry) => this.#mayRun(entry));
    try {
      const obstacles = await this.#client.report({ running: running.map(nameOf), wanted: wanted.map(nameOf) });
      for (const entry of wanted) {
        if (!isWaiting(entry)) continue;
        entry.refusal = obstacles?.[uidOf(entry.pod)];
        if (entry.refusal !== undefined) continue;
        entry.state = "held";
        entry.wake();
      }
      if (obstacles === undefined) return unrecordedRetryMs;
      if (wanted.every(({ state }) => state === "held")) return refreshMs;
    } catch (error) {
      if (this.#attempts === 0)
        this.#options.logger.warn({ error: messageOf(error) }, "failed to report the node's stateful pods, retrying");
      for (const entry of wanted) entry.refusal = `the node cannot report to the API: ${messageOf(error)}`;
    }
    return backoffDelayMs(this.#attempts++, retry);
  }
}

/** Only the runtime knows it, so its claims are unknown. */
function isOrphan({ spec }: Pod): boolean {
  return spec === undefined;
}

function isReported(pod: Pod): boolean {
  return isOrphan(pod) || (!isStatic(pod) && mayNeedHolder(pod));
}

function nameOf({ pod: { metadata } }: Entry): PodName {
  return { uid: metadata?.uid ?? "", namespace: metadata?.namespace ?? "", name: metadata?.name ?? "" };
}
