// Inspects, pulls, removes and extracts images.
import { digestAlias, imageNames } from "@triarch/cri";
import type { ImageInfo, ImageLayer, ImageStore, PullOptions, StoredImage } from "@triarch/cri";
import { ctr, localImage, withBusyboxArchive } from "@triarch/machine";
import type { Connection } from "./api/connection.ts";
import { cri } from "./api/methods.ts";
import { copyImageFiles, importIntoCri, streamIntoCri } from "./image-store.ts";
import { sandboxImageOf } from "./sandbox-image.ts";

/** CRI reports no progress. containerd 1.7 and later cancel a stalled pull themselves. */
const pullTimeoutMs = 3_600_000;

export class Images implements ImageStore {
  readonly archiveFormat: ImageStore["archiveFormat"];
  readonly loader: string;
  readonly #connection: Connection;
  readonly #isCrio: boolean;
  #sandboxImage: Promise<string | undefined> | undefined;
  #namedByFailure: string | undefined;
  #localBuild: Promise<void> | undefined;

  constructor(connection: Connection, isCrio: boolean) {
    this.#connection = connection;
    this.#isCrio = isCrio;
    this.archiveFormat = isCrio ? "docker" : "oci";
    this.loader = isCrio ? "podman" : "ctr";
  }

  async list(): Promise<readonly StoredImage[]> {
    const { items } = await this.#connection.call(cri.listImages, {});
    return items.map((image) => ({ id: image.id, names: imageNames(image), sizeBytes: image.sizeBytes }));
  }

  load(archive: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void> {
    return streamIntoCri(this.#connection.socketPath, archive, signal);
  }

  async missingLayers<Layer extends ImageLayer>(layers: readonly Layer[]): Promise<readonly Layer[]> {
    if (this.#isCrio) return layers;
    const present = new Set((await ctr(this.#connection.socketPath, ["content", "list", "--quiet"])).split("\n"));
    return layers.filter(({ digest }) => !present.has(digest));
  }

  /** Remembered only while the runtime has it, so a name that was corrected in its configuration takes effect. */
  async sandboxImage(): Promise<string | undefined> {
    const known = await this.#sandboxImage;
    if (known !== undefined && (await this.info(known)) !== undefined) return known;
    const named = this.#namedByFailure;
    this.#namedByFailure = undefined;
    const endpoint = `unix://${this.#connection.socketPath}`;
    this.#sandboxImage =
      named === undefined ? sandboxImageOf(this.#connection, endpoint).catch(() => undefined) : Promise.resolve(named);
    return this.#sandboxImage;
  }

  /** containerd 2 with a configuration file of its own names the image nowhere else. */
  noteSandboxFailure(error: unknown): void {
    this.#namedByFailure = /failed to get sandbox image "([^"]+)"/.exec(String(error))?.[1];
    this.#sandboxImage = undefined;
  }

  async info(reference: string): Promise<ImageInfo | undefined> {
    const image = await this.#find(reference);
    return image && { id: image.id, user: image.uid === undefined ? image.username : String(image.uid.value) };
  }

  /** The image of drills and examples is in no registry. It is built from the machine's busybox. */
  async pull(image: string, { credentials: auth, signal }: PullOptions): Promise<string> {
    if (image === localImage) await (this.#localBuild ??= this.#buildLocalImage());
    else {
      const request = { image: { image: validated(image) }, auth };
      await this.#connection.call(cri.pullImage, request, { timeoutMs: pullTimeoutMs, signal });
    }
    const pulled = await this.info(image);
    if (pulled === undefined) throw new Error(`image ${image} is missing after the pull`);
    return pulled.id;
  }

  /** CRI would remove an image that is in use, by any client of the runtime. @returns false if it is */
  async remove(reference: string): Promise<boolean> {
    const image = await this.#find(reference);
    if (image === undefined) return true;
    const names = new Set([image.id, ...image.digests]);
    const { items } = await this.#connection.call(cri.listImageUsers, {});
    if (items.some(({ imageRef, imageId }) => names.has(imageRef) || names.has(imageId))) return false;
    await this.#connection.call(cri.removeImage, { image: { image: image.id } });
    return true;
  }

  async extract(image: string, directory: string): Promise<void> {
    const info = await this.info(image);
    if (info === undefined) throw new Error(`image ${image} is not present`);
    await copyImageFiles(this.#connection.socketPath, info.id, directory);
  }

  /**
   * podman stores an imported image without a registry under `localhost/`, where CRI-O does not look. CRI-O also rejects
   * such a name unless its configuration leads to one registry; the pull then reports that.
   */
  async #find(reference: string) {
    const status = async (image: string) => (await this.#connection.call(cri.imageStatus, { image: { image } })).image;
    const alias = this.#isCrio ? digestAlias(validated(reference)) : undefined;
    const loaded = alias === undefined ? undefined : await status(alias).catch(() => undefined);
    if (loaded !== undefined) return loaded;
    if (!this.#isCrio || !isShortName(validated(reference))) return status(validated(reference));
    const resolved = await status(reference).catch((error: unknown) => {
      if (!/short.name/.test(String(error))) throw error;
    });
    return resolved ?? status(`localhost/${reference}`);
  }

  async #buildLocalImage(): Promise<void> {
    try {
      await withBusyboxArchive({ [localImage]: {} }, (archive) => importIntoCri(this.#connection.socketPath, archive));
    } finally {
      this.#localBuild = undefined;
    }
  }
}

/** A name without a registry, as opposed to a full name or an id. */
function isShortName(reference: string): boolean {
  return !/^((sha256:)?[\da-f]{64}$|localhost\/|[^/]*[.:][^/]*\/)/.test(reference);
}

function validated(image: string): string {
  if (/^[\w[][\w.:@/[\]-]*$/.test(image) && !image.includes("..")) return image;
  throw new Error(`invalid image reference ${JSON.stringify(image)}`);
}
