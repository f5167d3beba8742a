// The images that this kubelet brought to the machine. They are the only ones that it ever removes.
import { BoundedMap, serialQueue } from "@triarch/base";
import type { NodeRuntime } from "@triarch/cri";
import { readOptionalFile, writePrivateFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { NodeImages } from "./node-images.ts";

interface Entry {
  readonly image: string;
  readonly id: string;
}

/** Beyond this, the least recently used image is forgotten and stays on the machine. */
const entriesMax = 4_096;

export class PulledImages {
  readonly #platform: Platform;
  readonly #runtime: NodeRuntime;
  readonly #file: string;
  readonly #node: NodeImages | undefined;
  /** Image ids by reference, least recently used first. */
  readonly #ids = new BoundedMap<string, string>(entriesMax);
  readonly #serially = serialQueue();

  constructor(platform: Platform, runtime: NodeRuntime, file: string, node?: NodeImages) {
    this.#node = node;
    this.#platform = platform;
    this.#runtime = runtime;
    this.#file = file;
  }

  /** @throws Error if the file is damaged; no image counts as ours then */
  async load(): Promise<void> {
    const { images = [] } = JSON.parse((await readOptionalFile(this.#file, { platform: this.#platform })) ?? "{}") as {
      images?: Entry[];
    };
    for (const { image, id } of images) this.#ids.set(image, id);
  }

  /** @param previousId what the reference named before the pull */
  async pulled(image: string, id: string, previousId: string | undefined): Promise<void> {
    if (previousId !== undefined && this.#ids.get(image) !== previousId) return;
    // The tag moved, so the image that it left can be found only by its id.
    if (previousId !== undefined && previousId !== id) this.#ids.set(previousId, previousId);
    this.#ids.set(image, id);
    await this.#save();
  }

  references(): readonly string[] {
    return [...this.#ids.keys()];
  }

  used(image: string): void {
    const id = this.#ids.get(image);
    if (id !== undefined && this.#ids.delete(image)) this.#ids.set(image, id);
  }

  /** Removes unused images, least recently used first, while `isNeeded`. @returns the references that were removed */
  async collect(wanted: ReadonlySet<string>, isNeeded: () => Promise<boolean>): Promise<string[]> {
    const removed: string[] = [];
    for (const [image, id] of [...this.#ids].filter(([image]) => !wanted.has(image))) {
      if (this.#node?.isFromFolder(id) === true) continue;
      if (!(await isNeeded())) break;
      // If the reference names another image now, the user has taken it over.
      const isOurs = (await this.#runtime.imageId(image)) === id;
      if (isOurs && !(await this.#runtime.removeImage(image))) continue;
      if (isOurs) removed.push(image);
      this.#ids.delete(image);
      await this.#save();
    }
    if (removed.length > 0) this.#node?.list.refresh();
    return removed;
  }

  #save(): Promise<unknown> {
    const write = (): Promise<void> => {
      const images = [...this.#ids].map(([image, id]): Entry => ({ image, id }));
      return writePrivateFile(this.#file, JSON.stringify({ formatVersion: 1, images }), { platform: this.#platform });
    };
    return this.#serially(write);
  }
}
