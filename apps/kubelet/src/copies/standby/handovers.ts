// The holder's part in a volume's `Holding`: records its generation, keeps pods away for a handover, and takes over a copy.
import { dirname } from "node:path";
import { copyingNodesOf, holdingOf, type Handover, type Holding } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import {
  dropClones,
  isUnchangedSince,
  Outbox,
  readRecord,
  shortageOf,
  VolumeError,
  writeRecord,
  type CopyRecord,
  type Home,
} from "@triarch/volumes";
import type { CopiesContext } from "../copies-context.ts";
import type { KeptVolume } from "../kept-volume.ts";
import { longStepTimeoutMs, stepTimeoutMs, type Shelves } from "./shelves.ts";

const pollMs = 50;
const retryMs = 5_000;

interface Stop {
  readonly id: string;
  readonly claim: string;
  readonly abort: AbortController;
}

export class Handovers {
  readonly #context: CopiesContext;
  readonly #shelves: Shelves;
  readonly #records = new WeakMap<KeptVolume, { readonly work: string; readonly record: CopyRecord }>();
  readonly #stops = new Map<KeptVolume, Stop>();
  /** The nodes for which each volume was last left its clones. */
  readonly #cloned = new WeakMap<KeptVolume, string>();

  constructor(context: CopiesContext, shelves: Shelves) {
    this.#context = context;
    this.#shelves = shelves;
  }

  advance(kept: KeptVolume): void {
    const holding = holdingOf(kept.volume);
    const handover = holding?.handover;
    const stopId = handover?.phase === "stopping" ? handover.id : undefined;
    if (this.#stops.get(kept)?.id !== stopId) this.release(kept);
    if (stopId !== undefined && !this.#stops.has(kept)) this.#stop(kept, stopId);
    if (holding === undefined) return;
    if (handover?.phase === "arriving") {
      const { arrivedFor, failedFor } = kept.holding;
      if (arrivedFor !== handover.id && failedFor !== handover.id)
        this.#start(kept, "arrive", () => this.#arrive(kept, holding, handover));
      return;
    }
    const { home } = kept;
    if (home === undefined) return;
    if (this.#knownRecord(kept) === undefined) this.#start(kept, "record", () => this.recordOf(kept, home));
    const space = this.#context.pools.get(home.root)?.space;
    const nodes = space !== undefined && shortageOf(space) === "critical" ? [] : copyingNodesOf(kept.volume);
    if (this.#cloned.get(kept) === nodes.join()) return;
    this.#start(kept, "clones", async () => {
      const { platform } = this.#context;
      await dropClones(platform, home, nodes, platform.timers.timeout(longStepTimeoutMs));
      this.#cloned.set(kept, nodes.join());
    });
  }

  /** Lets pods use the volume again, after ending the reading of a final copy. */
  release(kept: KeptVolume): void {
    const stop = this.#stops.get(kept);
    if (stop === undefined) return;
    stop.abort.abort(new VolumeError("unavailable", "the handover has ended"));
    this.#stops.delete(kept);
    this.#context.localVolumes.closedClaims.delete(stop.claim);
    kept.holding = { ...kept.holding, stoppedFor: undefined };
  }

  /** @returns a signal that aborts before a pod can use the volume again, if none does now */
  stillnessOf(kept: KeptVolume, id: string): AbortSignal | undefined {
    return kept.holding.stoppedFor === id ? this.#stops.get(kept)?.abort.signal : undefined;
  }

  /** Its directory gets a record first, if need be. */
  async recordOf(kept: KeptVolume, home: Home): Promise<CopyRecord> {
    const { platform } = this.#context;
    const known = this.#knownRecord(kept);
    if (known !== undefined) return known;
    // On one node, the standby's pull has the turn of the volume's own name.
    return this.#shelves.inTurn([`${kept.name}/record`], async () => {
      const signal = platform.timers.timeout(stepTimeoutMs);
      const stored = await readRecord(platform, home, signal);
      const generation = Math.max(stored?.generation ?? 0, holdingOf(kept.volume)?.generation ?? 0);
      const record = { lineage: stored?.lineage ?? platform.random.uuid(), generation };
      if (stored?.generation !== generation) await writeRecord(platform, home, record, signal);
      this.#records.set(kept, { work: home.work, record });
      kept.holding = { ...kept.holding, ...record };
      return record;
    });
  }

  #knownRecord(kept: KeptVolume): CopyRecord | undefined {
    const { work, record } = this.#records.get(kept) ?? {};
    const isCurrent =
      work === kept.home?.work && (record?.generation ?? 0) >= (holdingOf(kept.volume)?.generation ?? 0);
    return isCurrent ? record : undefined;
  }

  /** The controller manager deletes the pods. */
  #stop(kept: KeptVolume, id: string): void {
    const { platform, localVolumes, podVolumes, changed } = this.#context;
    const stop = { id, claim: kept.claim, abort: new AbortController() };
    this.#stops.set(kept, stop);
    localVolumes.closedClaims.add(stop.claim);
    const wait = async (): Promise<void> => {
      while (podVolumes.holdersOf(stop.claim).length > 0)
        await platform.timers.sleep(pollMs, { signal: stop.abort.signal });
      kept.holding = { ...kept.holding, stoppedFor: id };
      changed();
    };
    wait().catch(() => undefined); // It was released.
  }

  async #arrive(kept: KeptVolume, holding: Holding, handover: Handover): Promise<void> {
    const { localVolumes, logger } = this.#context;
    try {
      await this.#shelves.inTurn([kept.name], () => this.#takeOver(kept, holding, handover));
      kept.holding = { arrivedFor: handover.id };
    } catch (error) {
      logger.warn({ volume: kept.name, error: messageOf(error) }, "failed to take over a volume");
      kept.holding = { failedFor: handover.id, failure: messageOf(error).slice(0, 400) };
    }
    localVolumes.noteNews();
  }

  /** Each step can be repeated, and the last is one rename. */
  async #takeOver(kept: KeptVolume, { generation }: Holding, { id, from, copy }: Handover): Promise<void> {
    const { platform, localVolumes, pools } = this.#context;
    const [shelves, path] = [this.#shelves, localVolumes.pathOf(kept.volume)];
    const [root, signal] = [dirname(path), platform.timers.timeout(longStepTimeoutMs)];
    await shelves.read(root);
    const live = shelves.find(root, kept.name, "live");
    if (live?.record?.arrivedFor === id) return;
    const unsettled = shelves.find(root, kept.name, "standby");
    if (unsettled !== undefined) await shelves.settle(unsettled);
    const standby = shelves.find(root, kept.name, "standby");
    const { record } = standby ?? {};
    if (standby === undefined || copy === undefined || record?.copy?.id !== copy.id || !record.copy.isPoint)
      throw new VolumeError("notFound", "its standby is gone, or is no longer the one that was chosen");
    await pools.get(root)?.quotas?.claim(standby.home.data);
    await new Outbox(platform, standby.home, from.node, signal).beginWith(copy.id);
    await writeRecord(platform, standby.home, { ...record, generation, arrivedFor: id }, signal);
    if (live !== undefined)
      await shelves.move(live, (await isUnchangedSince(platform, live.home, copy.id, signal)) ? "retired" : "aside");
    await shelves.move(standby, "live");
    pools.forgetLimit(path);
  }

  /** A job that fails is repeated in a later round. */
  #start(kept: KeptVolume, job: string, run: () => Promise<unknown>): void {
    const { platform, logger, changed } = this.#context;
    if (kept.jobs.has(job)) return;
    kept.jobs.add(job);
    void run()
      .catch((error: unknown) => {
        logger.warn({ volume: kept.name, job, error: messageOf(error) }, "failed to keep a volume's holding");
        return platform.timers.sleep(retryMs, { ref: false });
      })
      .finally(() => (kept.jobs.delete(job), changed()));
  }
}
