// Decides on the directories of volumes that this node does not hold, and reports those that an operator may need.
import { join } from "node:path";
import {
  holdingOf,
  localPathNode,
  volumeDirectory,
  type CopyReport,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { BoundedMap, messageOf } from "@triarch/base";
import {
  discard,
  isUnchangedSince,
  shortageOf,
  timesIn,
  VolumeError,
  writeRecord,
  type Shelved,
} from "@triarch/volumes";
import type { CopiesContext } from "../copies-context.ts";
import { withdrawClaim } from "../withdrawal.ts";
import { longStepTimeoutMs, type Shelves } from "./shelves.ts";
import { fateOf, type Fate } from "./standby-plan.ts";

const minuteMs = 60_000;
/** For what others have done to the disk. */
const rereadMs = 5 * minuteMs;
const pointsKeptMs = 24 * 60 * minuteMs;
/** Bounds the repetition of work that has no effect. */
const restMs = 1_000;
const entriesMax = 4_096;

export class Leftovers {
  readonly #context: CopiesContext;
  readonly #shelves: Shelves;
  /** When each entry's next work may begin, and when its points were last looked at. */
  readonly #restsUntilMs = new BoundedMap<string, number>(entriesMax);
  readonly #tidiedAtMs = new BoundedMap<string, number>(entriesMax);
  /** What the shelves were last read for. */
  #read: { readonly key: string; readonly atMs: number } | undefined;
  #isReading = false;

  constructor(context: CopiesContext, shelves: Shelves) {
    this.#context = context;
    this.#shelves = shelves;
  }

  advance(): void {
    const { platform, logger } = this.#context;
    this.#readIfDue();
    const nowMs = platform.clock.monotonicMs();
    for (const shelved of this.#shelves.isKnown ? this.#shelves.all() : []) {
      const { name, entry } = shelved;
      if (this.#shelves.isBusy(name) || nowMs < (this.#restsUntilMs.get(entry) ?? 0)) continue;
      const work = this.#workFor(shelved, nowMs);
      if (work === undefined) continue;
      this.#restsUntilMs.set(entry, nowMs + restMs);
      this.#shelves.inTurn([name], work).catch((error: unknown) => {
        this.#restsUntilMs.set(entry, platform.clock.monotonicMs() + minuteMs);
        logger.warn({ volume: name, error: messageOf(error) }, "failed to tidy a copy of a volume");
      });
    }
  }

  reports(): readonly CopyReport[] {
    const { persistentVolumes, nodeName } = this.#context;
    return this.#shelves.all().flatMap(({ name, kind, atMs, record }): CopyReport[] => {
      const volume = persistentVolumes.lister.get(name) ?? {};
      const common = { volume: name, lineage: record?.lineage, generation: record?.generation };
      if (kind === "aside") return [{ ...common, kind, atMs }];
      const holding = holdingOf(volume);
      const isFormer = kind === "live" && localPathNode(volume) !== nodeName && holding?.handover?.phase !== "arriving";
      return isFormer && holding !== undefined && holding.generation <= (record?.generation ?? 0)
        ? [{ ...common, kind: "former" }]
        : [];
    });
  }

  /** @throws VolumeError "notFound" */
  aside(name: string, atMs: number): Shelved {
    const found = this.#shelves.all().find((one) => one.kind === "aside" && one.name === name && one.atMs === atMs);
    if (found === undefined) throw new VolumeError("notFound", "the node has no such files; see `triarch volume list`");
    return found;
  }

  #workFor(shelved: Shelved, nowMs: number): (() => Promise<void>) | undefined {
    const { persistentVolumes, nodeName, pools } = this.#context;
    const volume = persistentVolumes.lister.get(shelved.name);
    const fate = this.#isSuperseded(shelved, volume) ? "retire" : fateOf(shelved, volume, nodeName);
    if (fate !== "keep") return () => this.#carryOut(fate, shelved, volume ?? {});
    if (shelved.kind !== "standby") return undefined;
    if ((shelved.staged ?? shelved.pending) !== undefined) return () => this.#shelves.settle(shelved);
    const space = pools.get(shelved.home.root)?.space;
    const isShort = space !== undefined && shortageOf(space) !== "none";
    if (nowMs - (this.#tidiedAtMs.get(shelved.entry) ?? -Infinity) < (isShort ? 1 : 60) * minuteMs) return undefined;
    this.#tidiedAtMs.set(shelved.entry, nowMs);
    return () => this.#removePoints(shelved, isShort ? 0 : pointsKeptMs);
  }

  /** The node's folder for volumes has changed, and the new one has a whole standby. */
  #isSuperseded({ kind, home }: Shelved, volume: PersistentVolume | undefined): boolean {
    const current = kind === "standby" && volume !== undefined ? this.#shelves.standbyOf(volume) : undefined;
    return current?.record?.copy?.isPoint === true && current.home.root !== home.root;
  }

  #carryOut(fate: Exclude<Fate, "keep">, shelved: Shelved, volume: PersistentVolume): Promise<void> {
    if (fate === "giveUp") return this.#giveUp(shelved, volume);
    if (fate === "remove") return this.#shelves.remove(shelved);
    return this.#shelves.move(shelved, fate === "retire" ? "retired" : "aside");
  }

  async #giveUp(shelved: Shelved, volume: PersistentVolume): Promise<void> {
    const { platform, pools, logger } = this.#context;
    const { name, home, record } = shelved;
    const [signal, { claimRef } = {}] = [platform.timers.timeout(longStepTimeoutMs), volume.spec];
    using _withdrawal = await withdrawClaim(this.#context, `${claimRef?.namespace}/${claimRef?.name}`, signal);
    const id = holdingOf(volume)?.firstCopy;
    if (id === undefined || record === undefined || !(await isUnchangedSince(platform, home, id, signal))) {
      logger.warn({ volume: name }, "another node holds the volume now, so its later files here are set aside");
      return this.#shelves.move(shelved, "aside");
    }
    if (home.kind === "plain" || this.#shelves.find(home.root, name, "standby") !== undefined)
      return this.#shelves.move(shelved, "retired");
    const copy = { id, atMs: parseInt(id, 10) || 0, isPoint: true };
    const { lineage, generation } = record;
    await writeRecord(platform, home, { lineage, generation, copy, holder: localPathNode(volume) }, signal);
    await pools.get(home.root)?.quotas?.limit(home.data, undefined);
    await this.#shelves.move(shelved, "standby");
    await discard(platform, join(home.work, "sent"), signal);
  }

  /** Those from its time as the volume. They are the volume's again if it returns. */
  async #removePoints({ home }: Shelved, keptMs: number): Promise<void> {
    const { platform } = this.#context;
    const signal = platform.timers.timeout(longStepTimeoutMs);
    for (const folder of ["points", "replaced"].map((name) => join(home.work, name)))
      for (const atMs of await timesIn(platform, folder, signal))
        if (atMs + keptMs < platform.clock.nowMs()) await discard(platform, join(folder, String(atMs)), signal);
  }

  /** A directory that was live when the shelves were read may be a leftover now. */
  #readIfDue(): void {
    const { persistentVolumes, nodeName, platform, roots, logger } = this.#context;
    const known = persistentVolumes.lister
      .list()
      .filter((volume) => localPathNode(volume) !== nodeName && holdingOf(volume) !== undefined);
    const missing = known.filter(
      (volume) =>
        volume.metadata?.labels?.[volumeDirectory.missingLabel] && holdingOf(volume)?.keepers?.includes(nodeName),
    );
    const moved = known.filter((volume) => holdingOf(volume)?.generation !== 0);
    const key = [...moved, ...missing].map((one) => `${one.metadata?.uid} ${holdingOf(one)?.generation}`).join();
    const nowMs = platform.clock.monotonicMs();
    if (this.#isReading || (this.#read?.key === key && nowMs - this.#read.atMs < rereadMs)) return;
    [this.#read, this.#isReading] = [{ key, atMs: nowMs }, true];
    // A namespace that is restored names the holder of its time, and the volume may have been deleted here.
    void Promise.allSettled(missing.map(async (volume) => roots.restore(this.#shelves.here(volume))))
      .then(() => this.#shelves.readAll())
      .catch((error: unknown) => logger.warn({ error: messageOf(error) }, "cannot list the roots of volumes"))
      .finally(() => ((this.#isReading = false), this.#context.changed()));
  }
}
