// One update of the standbys of volumes that share a pod. They get one moment of all, or none.
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { localPathNode, standbyPath, type ChangesRequest, type PersistentVolume } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { addStandby, failureText, Inbox, shortageOf, spareBytesOf, VolumeError, type Shelved } from "@triarch/volumes";
import type { CopiesContext } from "../copies-context.ts";
import { readFrames, type Offer, type OfferedVolume } from "./frames.ts";
import { pacedBytesMin, Pacer } from "./pacer.ts";
import { longStepTimeoutMs, type Shelves } from "./shelves.ts";
import { outranks } from "./standby-plan.ts";

export interface PullOrder {
  readonly volumes: readonly PersistentVolume[];
  readonly finalFor: string | undefined;
  /** They are the target of a handover, and do not give way to a full disk. */
  readonly isAwaited: boolean;
  readonly onProgress: (doneBytes: number, totalBytes: number) => void;
  readonly signal: AbortSignal;
}

/** This node's disk cannot take the copy. */
export class UnfitError extends VolumeError {
  constructor(message: string) {
    super("invalid", message);
  }
}

const silenceMsMax = 120_000;
/** A standby leaves this much of the disk to the live volumes. */
const reserveBytes = 2 ** 30;

type Frames = ReturnType<typeof readFrames>;

export class Pull {
  readonly #context: CopiesContext;
  readonly #shelves: Shelves;
  readonly #order: PullOrder;
  readonly #ending = new AbortController();
  readonly #signal: AbortSignal;

  constructor(context: CopiesContext, shelves: Shelves, order: PullOrder) {
    this.#context = context;
    this.#shelves = shelves;
    this.#order = order;
    this.#signal = AbortSignal.any([order.signal, this.#ending.signal]);
  }

  /** The caller has the turn for the volumes' names. @returns what the standbys now are */
  async run(): Promise<Offer> {
    const { volumes, finalFor } = this.#order;
    using _ending = { [Symbol.dispose]: () => this.#ending.abort() };
    const standbys: Shelved[] = [];
    for (const volume of volumes) standbys.push(await this.#standbyOf(volume));
    const sinceOf = ({ record, pending }: Shelved) => (pending === undefined ? record?.copy?.id : undefined);
    const request = { volumes: standbys.map((standby) => ({ name: standby.name, since: sinceOf(standby) })), finalFor };
    const frames = readFrames(await this.#send(request));
    let offer = await this.#next(frames);
    while (offer === "waiting") offer = await this.#next(frames);
    if (!isOfferFor(offer, standbys)) throw new VolumeError("unavailable", "the holder has not offered these volumes");
    // The offer shows that the holder has the volumes, so these are not their only copies.
    await this.#giveWay(standbys);
    for (const broken of standbys.filter(({ pending }) => pending !== undefined)) await this.#shelves.remove(broken);
    const changed = offer.volumes.flatMap((offered, index) =>
      offered.changes === undefined ? [] : [{ offered, volume: assertDefined(volumes[index], "it was requested") }],
    );
    if (changed.length > 0) await this.#receive(offer, changed, frames, request);
    return offer;
  }

  async #receive(
    offer: Offer,
    changed: readonly { readonly offered: OfferedVolume; readonly volume: PersistentVolume }[],
    frames: Frames,
    request: ChangesRequest,
  ): Promise<void> {
    const { platform } = this.#context;
    const totalBytes = changed.reduce((sum, { offered }) => sum + (offered.changes?.sizeBytes ?? 0), 0);
    const isUrgent = offer.state === "final";
    const probe = async (): Promise<string> => text(await this.#send({ ...request, isProbe: true }));
    const pacer = isUrgent || totalBytes < pacedBytesMin ? undefined : new Pacer(platform, probe, this.#signal);
    await pacer?.measure();
    let doneBytes = 0;
    const staged: Shelved[] = [];
    const inboxOf = ({ home }: Shelved, signal = platform.timers.timeout(longStepTimeoutMs)): Inbox =>
      new Inbox(platform, home, { signal, isUrgent });
    try {
      try {
        for (const { offered, volume } of changed) {
          const standby = await this.#makeRoom(volume, offered, isUrgent);
          const { lineage, generation, changes: { isPartial = false, shape } = {} } = offered;
          const copy = { id: offer.id, atMs: offer.atMs, isPoint: offer.state !== "live" };
          const archive = this.#archive(frames, async (bytes) => {
            if (this.#isCritical(standby)) throw new UnfitError("the disk of its node has filled up");
            this.#order.onProgress((doneBytes += bytes), totalBytes);
            await pacer?.pass(bytes);
          });
          staged.push(standby);
          await inboxOf(standby, this.#signal).stage(archive, {
            record: { lineage, generation, copy, holder: localPathNode(volume) },
            isPartial,
            shape,
          });
        }
      } catch (error) {
        this.#ending.abort(error);
        await Promise.allSettled(staged.map((standby) => inboxOf(standby).drop()));
        throw error;
      }
      for (const standby of staged) await inboxOf(standby).commit();
      for (const standby of staged) await inboxOf(standby).apply();
    } finally {
      for (const root of new Set(staged.map(({ home }) => home.root))) await this.#shelves.read(root);
    }
  }

  async *#archive(frames: Frames, onBytes: (bytes: number) => Promise<void>): AsyncGenerator<Buffer> {
    for (let frame = await this.#next(frames); frame !== "end"; frame = await this.#next(frames)) {
      if (!Buffer.isBuffer(frame)) continue;
      await onBytes(frame.length);
      yield frame;
    }
  }

  async #next(frames: Frames): Promise<Offer | "end" | "waiting" | Buffer> {
    using _silence = this.#watchSilence();
    const next = await frames.next().catch((error: unknown) => {
      this.#signal.throwIfAborted();
      throw error;
    });
    if (next.done === true) throw new VolumeError("unavailable", "the holder's response has ended early");
    return next.value;
  }

  async #send(request: ChangesRequest): Promise<AsyncIterable<Buffer>> {
    using _silence = this.#watchSilence();
    const [headers, signal] = [{ "content-type": "application/json" }, this.#signal];
    const outgoing = { method: "POST", path: standbyPath, headers, body: JSON.stringify(request), signal };
    const { statusCode, body } = await this.#context.client.transfer(outgoing);
    body.on("error", () => undefined);
    if (statusCode !== 200) throw new VolumeError("unavailable", failureText(statusCode, await text(body)));
    return body;
  }

  #watchSilence(): Disposable {
    return this.#context.platform.timers.after(silenceMsMax, () =>
      this.#ending.abort(new VolumeError("unavailable", "the holder has stopped responding")),
    );
  }

  /** It is created if need be. It has an unfinished update only if that cannot be applied. */
  async #standbyOf(volume: PersistentVolume): Promise<Shelved> {
    const { platform, roots, pools, nodeName } = this.#context;
    const [root, name] = [this.#shelves.rootFor(volume), volume.metadata?.name ?? ""];
    const find = (): Shelved | undefined => this.#shelves.find(root, name, "standby");
    if (find() === undefined || pools.get(root) === undefined) {
      if (!(await roots.create(root))) throw new UnfitError(`${dirname(root)} does not exist on ${nodeName}`);
      await this.#shelves.read(root);
      const home = await pools.newHome(join(root, name), platform.random.uuid());
      if (home.kind === "plain") throw new UnfitError(`${nodeName} cannot have a pool: ${pools.obstacles.get(root)}`);
      if (find() === undefined) await addStandby(platform, name, home, this.#signal);
      await this.#shelves.read(root);
    }
    await this.#shelves.settle(assertDefined(find(), "it was just created")).catch((error: unknown) => {
      if (find()?.pending === undefined) throw error;
    });
    return assertDefined(find(), "the caller has its turn");
  }

  async #giveWay(standbys: readonly Shelved[]): Promise<void> {
    const crowding = standbys.filter((standby) => this.#isCritical(standby) && standby.record !== undefined);
    if (crowding.length === 0 || this.#order.isAwaited) return;
    for (const standby of crowding) await this.#shelves.remove(standby);
    throw new UnfitError(`the disk of ${this.#context.nodeName} is full, so its standby was removed`);
  }

  async #makeRoom(volume: PersistentVolume, offered: OfferedVolume, isUrgent: boolean): Promise<Shelved> {
    const { pools, nodeName, logger } = this.#context;
    const standby = await this.#standbyOf(volume);
    const { isPartial = false, sizeBytes = 0 } = offered.changes ?? {};
    const space = pools.get(standby.home.root)?.space;
    // Changes are stored before they are applied.
    if (space !== undefined && spareBytesOf(space) < (isPartial ? 2 : 1) * sizeBytes + (isUrgent ? 0 : reserveBytes))
      throw new UnfitError(`the disk of ${nodeName} has no room for it; enlarge it, or delete files`);
    if (isPartial && standby.record?.copy === undefined)
      throw new VolumeError("unavailable", "the holder has sent changes to a copy that does not exist");
    if (!outranks(standby.record, offered)) return standby;
    logger.warn({ volume: standby.name }, "the volume was replaced by other files, so its standby is set aside");
    await this.#shelves.move(standby, "aside");
    return this.#standbyOf(volume);
  }

  #isCritical({ home }: Shelved): boolean {
    const space = this.#context.pools.get(home.root)?.space;
    return space !== undefined && shortageOf(space) === "critical";
  }
}

function isOfferFor(frame: Offer | "end" | Buffer, standbys: readonly Shelved[]): frame is Offer {
  if (frame === "end" || Buffer.isBuffer(frame) || frame.volumes.length !== standbys.length) return false;
  return standbys.every(({ name, record, pending }, index) => {
    const offered = frame.volumes[index];
    return (
      offered?.name === name && (offered.changes !== undefined || (record?.copy !== undefined && pending === undefined))
    );
  });
}
