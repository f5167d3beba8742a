// What this node has of volumes, in all of its roots. Work on the directories of one name takes turns.
import { messageOf, serialQueue } from "@triarch/base";
import { holdingOf, localPathNode, placedOn, type PersistentVolume } from "@triarch/apimachinery";
import { Inbox, listShelf, moveShelved, removeShelved, type Place, type Shelved } from "@triarch/volumes";
import { ConfigError } from "../../containers/config-source.ts";
import type { CopiesContext } from "../copies-context.ts";

export const stepTimeoutMs = 60_000;
export const longStepTimeoutMs = 3_600_000;

export class Shelves {
  /** Each root has been read once, or has failed to be. */
  isKnown = false;
  readonly #context: CopiesContext;
  readonly #byRoot = new Map<string, readonly Shelved[]>();
  readonly #readers = new Map<string, ReturnType<typeof serialQueue>>();
  readonly #busy = new Map<string, Promise<unknown>>();

  constructor(context: CopiesContext) {
    this.#context = context;
  }

  all(): readonly Shelved[] {
    return [...this.#byRoot.values()].flat();
  }

  find(root: string, name: string, kind: Shelved["kind"]): Shelved | undefined {
    return this.#byRoot.get(root)?.find((shelved) => shelved.name === name && shelved.kind === kind);
  }

  /** The volume as it would be if this node held it. */
  here(volume: PersistentVolume): PersistentVolume {
    const { nodes, nodeName } = this.#context;
    const isArriving = holdingOf(volume)?.handover?.phase === "arriving" && localPathNode(volume) === nodeName;
    return isArriving ? volume : placedOn(nodes.lister.get(nodeName) ?? {}, volume);
  }

  /** Where its standby belongs. @throws ConfigError */
  rootFor(volume: PersistentVolume): string {
    return this.#context.roots.rootOf(this.here(volume));
  }

  /** The one in the root where it belongs. Another could not become the volume. */
  standbyOf(volume: PersistentVolume): Shelved | undefined {
    try {
      return this.find(this.rootFor(volume), volume.metadata?.name ?? "", "standby");
    } catch (error) {
      // Its pull reports that.
      if (error instanceof ConfigError) return undefined;
      throw error;
    }
  }

  /** A root that fails or hangs keeps what was known of it. */
  async readAll(): Promise<void> {
    const { roots, logger, changed } = this.#context;
    const read = (root: string): Promise<void> =>
      this.read(root).catch((error: unknown) => logger.warn({ root, error: messageOf(error) }, "cannot list copies"));
    await Promise.all((await roots.all()).map(read));
    this.isKnown = true;
    changed();
  }

  read(root: string): Promise<void> {
    const { platform, pools, changed } = this.#context;
    const inTurn = this.#readers.get(root) ?? serialQueue();
    this.#readers.set(root, inTurn);
    return inTurn(async () => {
      if ((await pools.get(root)?.isMounted()) !== true) await pools.open(root);
      this.#byRoot.set(root, await listShelf(platform, root, platform.timers.timeout(stepTimeoutMs)));
      changed();
    });
  }

  isBusy(name: string): boolean {
    return this.#busy.has(name);
  }

  /** Runs `work` after all earlier work on these names. */
  inTurn<T>(names: readonly string[], work: () => Promise<T>): Promise<T> {
    const done = Promise.allSettled(names.flatMap((name) => this.#busy.get(name) ?? []))
      .then(work)
      .finally(() => {
        for (const name of names) if (this.#busy.get(name) === done) this.#busy.delete(name);
        this.#context.changed();
      });
    for (const name of names) this.#busy.set(name, done);
    return done;
  }

  async move(shelved: Shelved, kind: Place["kind"]): Promise<void> {
    const { platform, logger } = this.#context;
    await moveShelved(
      platform,
      shelved,
      { kind, atMs: platform.clock.nowMs() },
      platform.timers.timeout(stepTimeoutMs),
    );
    logger.info({ volume: shelved.name, from: shelved.kind, to: kind }, "changed the role of a volume's directory");
    await this.read(shelved.home.root);
  }

  async remove(shelved: Shelved): Promise<void> {
    const { platform, pools, logger } = this.#context;
    await removeShelved(platform, shelved, platform.timers.timeout(longStepTimeoutMs));
    logger.info({ volume: shelved.name, kind: shelved.kind }, "removed a copy of a volume");
    pools.balanceSoon(shelved.home.root);
    await this.read(shelved.home.root);
  }

  /** Finishes the updates that were interrupted. One that is only staged counts if another volume of its pod has committed it. */
  async settle(shelved: Shelved): Promise<void> {
    const { platform } = this.#context;
    const id = shelved.staged?.record.copy?.id;
    if (id === undefined && shelved.pending === undefined) return;
    const signal = platform.timers.timeout(longStepTimeoutMs);
    const inbox = new Inbox(platform, shelved.home, { signal, isUrgent: false });
    const isCommitted = this.all().some(({ pending, record }) => (pending?.record ?? record)?.copy?.id === id);
    try {
      if (shelved.pending === undefined && !isCommitted) return await inbox.drop();
      if (shelved.pending === undefined) await inbox.commit();
      await inbox.apply();
    } finally {
      await this.read(shelved.home.root);
    }
  }
}
