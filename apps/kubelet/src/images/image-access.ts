// Which pods may run an image that the node has, without showing their credentials to its registry again.
//
// I1. An image without a record was not pulled by a kubelet that keeps records, and any pod may run it.
// I2. A pull is on disk before it begins, so that an image which arrives without a result never counts as I1's.
// I3. A record is dropped only when the runtime no longer has its image, so the node's images bound the records.
import { messageOf, serialQueue } from "@triarch/base";
import type { NodeRuntime } from "@triarch/cri";
import { readOptionalFile, writePrivateFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { decodeAccess, encodeAccess, everyPod, withGrants, type Grant, type PendingPull } from "./image-grants.ts";

interface ImageAccessOptions {
  readonly runtime: Pick<NodeRuntime, "imageId">;
  readonly file: string;
  readonly warn: (message: string) => void;
}

/** Beyond this, the oldest pull that was interrupted is taken to have ended. */
const interruptedMax = 64;
/** Records of removed images are looked for at this number, and then whenever it has doubled. */
const pruneAtRecordsMin = 256;

export class ImageAccess {
  readonly #platform: Platform;
  readonly #options: ImageAccessOptions;
  /** By image id. */
  #grants = new Map<string, readonly Grant[]>();
  /** Each belongs to a pod, which bounds them. */
  readonly #inFlight = new Set<PendingPull>();
  /** The runtime may have finished these after the kubelet had stopped waiting. */
  readonly #interrupted = new Set<PendingPull>();
  #pruneAtRecords = pruneAtRecordsMin;
  readonly #serially = serialQueue();

  constructor(platform: Platform, options: ImageAccessOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** @param pulledImages the references that the kubelet has pulled. If the file is unusable, each needs another pull. */
  async load(pulledImages: readonly string[]): Promise<void> {
    const { file, warn } = this.#options;
    try {
      const text = await readOptionalFile(file, { platform: this.#platform });
      if (text === undefined) return;
      const { grants, pulls } = decodeAccess(text);
      this.#grants = grants;
      for (const pull of pulls) this.#interrupted.add(pull);
    } catch (error) {
      warn(`cannot use ${file}, so the registries will check each pod's credentials again: ${messageOf(error)}`);
      for (const image of pulledImages) this.#interrupted.add({ image });
    }
  }

  /** @returns the grants of which a pod needs one, or undefined if any pod may run the image */
  async required(id: string): Promise<readonly Grant[] | undefined> {
    const isArriving = !this.#grants.has(id) && (await this.#isArriving(id));
    const grants = this.#grants.get(id) ?? (isArriving ? [] : undefined);
    return grants?.includes(everyPod) === true ? undefined : grants;
  }

  /** Adds to the grants of an image that a pod may run. If they cannot be saved, a restart loses only them. */
  async extend(id: string, grants: readonly Grant[]): Promise<void> {
    const known = this.#grants.get(id) ?? [];
    this.#grants.set(id, withGrants(known, grants));
    if (grants.some((grant) => !known.includes(grant))) await this.#saveOrWarn();
  }

  /**
   * Runs a pull, and records the grants that it has earned.
   * @returns the image's id. @throws the error of the pull, or of the write before it
   */
  async record(
    pull: PendingPull,
    signal: AbortSignal,
    run: () => Promise<{ readonly id: string; readonly grants: readonly Grant[] }>,
  ): Promise<string> {
    await this.#endInterrupted(pull.image);
    this.#inFlight.add(pull);
    try {
      await this.#save(); // I2
      const { id, grants } = await run();
      this.#grants.set(id, withGrants(this.#grants.get(id) ?? [], grants));
      await this.#prune();
      return id;
    } catch (error) {
      this.#interrupted.add(pull);
      // If the runtime does not respond, the pull stays interrupted.
      if (!signal.aborted) await this.#end(pull).catch(() => undefined);
      throw error;
    } finally {
      this.#inFlight.delete(pull);
      await this.#saveOrWarn();
    }
  }

  async #isArriving(id: string): Promise<boolean> {
    for (const { image, previousId } of [...this.#inFlight, ...this.#interrupted]) {
      if (previousId !== id && (await this.#imageId(image)) === id) return true;
    }
    return false;
  }

  /** A new pull may move the tag, after which the image of an earlier one could not be found. */
  async #endInterrupted(image: string): Promise<void> {
    for (const pull of this.#interrupted) {
      if (pull.image === image || this.#interrupted.size > interruptedMax) await this.#end(pull);
    }
  }

  /** Whatever the pull has brought gets a record without grants. */
  async #end(pull: PendingPull): Promise<void> {
    const id = await this.#imageId(pull.image);
    if (id !== undefined && id !== pull.previousId && !this.#grants.has(id)) this.#grants.set(id, []);
    this.#interrupted.delete(pull);
  }

  #imageId(image: string): Promise<string | undefined> {
    return this.#options.runtime.imageId(image);
  }

  async #prune(): Promise<void> {
    if (this.#grants.size < this.#pruneAtRecords) return;
    this.#pruneAtRecords = 2 * this.#grants.size;
    for (const [id, grants] of new Map(this.#grants)) {
      const isGone = (await this.#imageId(id).catch(() => id)) === undefined;
      if (isGone && this.#grants.get(id) === grants) this.#grants.delete(id); // I3
    }
    this.#pruneAtRecords = Math.max(pruneAtRecordsMin, 2 * this.#grants.size);
  }

  async #saveOrWarn(): Promise<void> {
    const { file, warn } = this.#options;
    await this.#save().catch((error: unknown) => warn(`cannot write ${file}; check its disk: ${messageOf(error)}`));
  }

  #save(): Promise<unknown> {
    return this.#serially(() => {
      const text = encodeAccess({ grants: this.#grants, pulls: [...this.#interrupted, ...this.#inFlight] });
      return writePrivateFile(this.#options.file, text, { platform: this.#platform });
    });
  }
}
