// Keeps this node's standbys current, and reports them.
import {
  copyingNodesOf,
  copyReportOf,
  holdingOf,
  localPathNode,
  volumeStandby,
  type CopyReport,
  type Handover,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { backoffDelayMs, messageOf } from "@triarch/base";
import { shortageOf, VolumeError, type Shelved } from "@triarch/volumes";
import type { CopiesContext } from "../copies-context.ts";
import type { Offer } from "./frames.ts";
import { Pull, UnfitError } from "./pull.ts";
import type { Shelves } from "./shelves.ts";
import { restMsAfter } from "./standby-plan.ts";

type Progress = Omit<CopyReport, "volume" | "kind" | "generation" | "lineage" | "holder" | "copy" | "atMs">;

interface Standby {
  /** The holder and the handover's phase that the rest is about. */
  readonly situation: string;
  /** Monotonic, like the others. */
  dueAtMs: number;
  pulledAtMs: number;
  failingSinceMs: number | undefined;
  failures: number;
  passes: number;
  progress: Progress;
}

const pullsMax = 4;
const retryBounds = { firstMs: 250, maxMs: 15_000 };
const unfitRetryMs = 60_000;
const fullDiskRetryMs = 5_000;
/** A handover goes back after this time of failures. */
const failingMsMax = 60_000;
/** After an update as quick as this, or after the last pass, the final one is as short as it will get. */
const quickMs = 3_000;
const passesMax = 3;
const progressGapMs = 2_000;

export class Standbys {
  readonly #context: CopiesContext;
  readonly #shelves: Shelves;
  readonly #states = new Map<string, Standby>();
  /** By the volume's name. */
  readonly #pulls = new Map<string, { readonly holder: string | undefined; readonly abort: AbortController }>();
  /** When each volume was last equal to the copy with that id. An unchanged volume writes nothing to the disk. */
  readonly #current = new Map<string, { readonly copy: string | undefined; readonly atMs: number }>();

  constructor(context: CopiesContext, shelves: Shelves) {
    this.#context = context;
    this.#shelves = shelves;
  }

  get isInUse(): boolean {
    return this.#states.size > 0;
  }

  /** Starts what is due. @returns the time until the next thing is */
  advance(): number {
    const { persistentVolumes, nodeName, platform } = this.#context;
    const wanted = persistentVolumes.lister.list().filter((volume) => copyingNodesOf(volume).includes(nodeName));
    const holders = new Map(wanted.map((volume) => [nameOf(volume), localPathNode(volume)]));
    for (const name of this.#states.keys()) if (!holders.has(name)) this.#states.delete(name);
    for (const [name, { holder, abort }] of this.#pulls)
      if (holders.get(name) !== holder) abort.abort(new VolumeError("unavailable", "the standby is no longer wanted"));
    const nowMs = platform.clock.monotonicMs();
    const groups = [...Map.groupBy(wanted, (volume) => this.#groupOf(volume)).values()]
      .filter((volumes) => this.#isComplete(volumes) && !volumes.some((volume) => this.#shelves.isBusy(nameOf(volume))))
      .map((volumes) => ({ volumes, dueAtMs: Math.min(...volumes.map((volume) => this.#dueAtMs(volume))) }))
      .sort((left, right) => left.dueAtMs - right.dueAtMs);
    for (const { volumes, dueAtMs } of groups) {
      if (dueAtMs > nowMs) return dueAtMs - nowMs;
      const runningCount = new Set([...this.#pulls.values()].map(({ abort }) => abort)).size;
      // Long first copies must not keep a stopped pod waiting.
      const isUrgent = volumes.some((volume) => this.#handoverOf(volume)?.phase === "stopping");
      if (runningCount < (isUrgent ? 2 : 1) * pullsMax) this.#start(volumes);
    }
    return Infinity;
  }

  close(): void {
    for (const { abort } of this.#pulls.values())
      abort.abort(new VolumeError("unavailable", "the kubelet is stopping"));
  }

  /** One for each standby that exists or is wanted. */
  reports(): readonly CopyReport[] {
    const shelved = new Map<string, Shelved>();
    for (const standby of this.#shelves.all().filter(({ kind }) => kind === "standby")) {
      const volume = this.#context.persistentVolumes.lister.get(standby.name);
      if (volume !== undefined && this.#shelves.standbyOf(volume) === standby) shelved.set(standby.name, standby);
    }
    for (const name of this.#current.keys()) if (!shelved.has(name)) this.#current.delete(name);
    return [...new Set([...shelved.keys(), ...this.#states.keys()])].sort().map((name) => {
      const { record, pending } = shelved.get(name) ?? {};
      const copy = pending === undefined && record?.copy?.isPoint === true ? record.copy : undefined;
      const { lineage, generation, holder } = record ?? {};
      const atMs = copy && Math.max(copy.atMs, this.#currentAtMs(name, copy.id));
      return {
        volume: name,
        kind: "standby",
        lineage,
        generation,
        holder,
        copy: copy?.id,
        atMs,
        ...this.#states.get(name)?.progress,
      };
    });
  }

  #start(volumes: readonly PersistentVolume[]): void {
    const { platform, logger, changed } = this.#context;
    const [names, abort] = [volumes.map(nameOf), new AbortController()];
    const states = volumes.map((volume) => this.#stateOf(volume));
    const handover = this.#handoverOf(volumes[0] ?? {});
    const startedMs = platform.clock.monotonicMs();
    let shownAtMs = startedMs;
    const onProgress = (doneBytes: number, totalBytes: number): void => {
      if (platform.clock.monotonicMs() - shownAtMs < (handover === undefined ? 5 : 1) * progressGapMs) return;
      shownAtMs = platform.clock.monotonicMs();
      for (const state of states) state.progress = { ...state.progress, doneBytes, totalBytes };
      changed();
    };
    const finalFor = handover?.phase === "stopping" ? handover.id : undefined;
    const order = { volumes, finalFor, isAwaited: handover !== undefined, onProgress, signal: abort.signal };
    for (const volume of volumes) this.#pulls.set(nameOf(volume), { holder: localPathNode(volume), abort });
    void this.#shelves.inTurn(names, async () => {
      try {
        const offer = await new Pull(this.#context, this.#shelves, order).run();
        this.#succeeded(volumes, states, { offer, handover, tookMs: platform.clock.monotonicMs() - startedMs });
      } catch (error) {
        if (!abort.signal.aborted && states[0]?.progress.problem !== messageOf(error).slice(0, 400))
          logger.warn({ volumes: names, error: messageOf(error) }, "failed to update a standby");
        for (const state of states) this.#failed(state, error, handover);
      } finally {
        for (const name of names) this.#pulls.delete(name);
      }
    });
  }

  #succeeded(
    volumes: readonly PersistentVolume[],
    states: readonly Standby[],
    { offer, handover, tookMs }: { offer: Offer; handover: Handover | undefined; tookMs: number },
  ): void {
    const nowMs = this.#context.platform.clock.monotonicMs();
    const lagMs = Math.min(...volumes.map((volume) => holdingOf(volume)?.lagMs ?? volumeStandby.lagDefaultMs));
    for (const volume of volumes)
      this.#current.set(nameOf(volume), { copy: this.#shelves.standbyOf(volume)?.record?.copy?.id, atMs: offer.atMs });
    const isSlow = 2 * tookMs > lagMs && offer.volumes.every(({ changes }) => changes?.isPartial !== false);
    const problem = `an update has taken ${Math.round(tookMs / 1_000)} s, because the volume changes too fast for its disks or the network`;
    for (const state of states) {
      state.passes += 1;
      const isClose = tookMs < quickMs || state.passes >= passesMax;
      const isFinal = offer.state === "final";
      const isAwaited = handover !== undefined && !(handover.phase === "copying" && isClose);
      state.dueAtMs = isFinal ? Infinity : nowMs + (isAwaited ? 0 : restMsAfter(tookMs, lagMs));
      Object.assign(state, { pulledAtMs: nowMs, failures: 0, failingSinceMs: undefined });
      state.progress = {
        caughtUpFor: isClose ? handover?.id : undefined,
        finalFor: isFinal ? handover?.id : undefined,
        problem: isSlow && handover === undefined ? problem : undefined,
      };
    }
  }

  #failed(state: Standby, error: unknown, handover: Handover | undefined): void {
    const nowMs = this.#context.platform.clock.monotonicMs();
    const isUnfit = error instanceof UnfitError;
    state.failingSinceMs ??= nowMs;
    state.pulledAtMs = nowMs;
    state.dueAtMs = nowMs + (isUnfit ? unfitRetryMs : backoffDelayMs(state.failures++, retryBounds));
    const isHopeless = isUnfit || nowMs - state.failingSinceMs > failingMsMax;
    state.progress = {
      // The holder's kubelet may just not have seen the volume's latest state.
      problem: isUnfit || state.failures > 2 ? messageOf(error).slice(0, 400) : undefined,
      isUnfit: isUnfit || undefined,
      failedFor: isHopeless ? handover?.id : undefined,
    };
  }

  #dueAtMs(volume: PersistentVolume): number {
    const { dueAtMs, pulledAtMs } = this.#stateOf(volume);
    const standby = this.#shelves.standbyOf(volume);
    const space = standby?.record && this.#context.pools.get(standby.home.root)?.space;
    const isCrowding = space !== undefined && shortageOf(space) === "critical" && dueAtMs !== Infinity;
    return isCrowding ? Math.min(dueAtMs, pulledAtMs + fullDiskRetryMs) : dueAtMs;
  }

  /** A new situation makes an update due. */
  #stateOf(volume: PersistentVolume): Standby {
    const { id, phase } = this.#handoverOf(volume) ?? {};
    const situation = JSON.stringify([this.#groupOf(volume), id, phase, holdingOf(volume)?.lagMs]);
    const known = this.#states.get(nameOf(volume));
    if (known?.situation === situation) return known;
    const dueAtMs = this.#context.platform.clock.monotonicMs() - (phase === "stopping" ? 1e9 : 0);
    const state = {
      situation,
      dueAtMs,
      pulledAtMs: 0,
      failingSinceMs: undefined,
      failures: 0,
      passes: 0,
      progress: {},
    };
    this.#states.set(nameOf(volume), state);
    return state;
  }

  #groupOf(volume: PersistentVolume): string {
    const group = this.#handoverOf(volume)?.id ?? holdingOf(volume)?.group ?? nameOf(volume);
    return `${localPathNode(volume)} ${group}`;
  }

  /** The volumes of a handover are written one at a time. */
  #isComplete(volumes: readonly PersistentVolume[]): boolean {
    const handovers = volumes.map((volume) => this.#handoverOf(volume));
    const [first] = handovers;
    return first === undefined || handovers.filter((one) => one?.phase === first.phase).length === first.volumes.length;
  }

  #handoverOf(volume: PersistentVolume): Handover | undefined {
    const handover = holdingOf(volume)?.handover;
    return handover?.to === this.#context.nodeName ? handover : undefined;
  }

  /** An earlier kubelet has left it in its report. */
  #currentAtMs(name: string, id: string): number {
    const { nodes, nodeName } = this.#context;
    const known = this.#current.get(name) ?? copyReportOf(nodes.lister.get(nodeName), { metadata: { name } });
    return known?.copy === id ? (known.atMs ?? 0) : 0;
  }
}

function nameOf({ metadata }: PersistentVolume): string {
  return metadata?.name ?? "";
}
