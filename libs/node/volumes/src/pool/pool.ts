// The pool of one root of volumes: mounts it, and keeps its free space between what its volumes need and the disk has.
import { serialQueue } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { VolumeError } from "../programs/volume-error.ts";
import { PoolImage } from "./pool-image.ts";
import { Quotas } from "./quotas.ts";
import { planSpace, type Extent, type PoolDemand, type PoolSpace } from "./space-plan.ts";

export interface PoolOptions {
  readonly root: string;
  /** What the pool leaves free on a disk of this size. */
  readonly reserveBytesOf: (diskBytes: number) => number;
}

/** Beyond the reserve. With less, the pool's own structures would take most of what is left. */
const roomBytesMin = 2 ** 30;

export class Pool {
  /** Undefined before it is mounted, and on a kernel without them. */
  quotas: Quotas | undefined;
  demand: PoolDemand | undefined;
  /** As of the last `balance`. */
  space: PoolSpace | undefined;
  readonly #platform: Platform;
  readonly #options: PoolOptions;
  readonly #image: PoolImage;
  readonly #serially = serialQueue();
  /** Undefined when they must be read again, and the image aligned with them. */
  #balloons: ReadonlyMap<string, readonly Extent[]> | undefined;

  constructor(platform: Platform, options: PoolOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#image = new PoolImage(platform, options.root);
  }

  get folder(): string {
    return this.#image.folder;
  }

  /** For a root without a pool. @throws VolumeError that says why it cannot have one */
  async create(): Promise<void> {
    const { diskFreeBytes, reserveBytes } = await this.#disk();
    if (diskFreeBytes - reserveBytes < roomBytesMin)
      throw new VolumeError("invalid", `the disk of ${this.#options.root} has no room for a pool`);
    await this.#image.format();
  }

  /** Mounts it if need be. Its free space is on the disk when this resolves. @returns the time until the next call */
  balance(): Promise<number> {
    return this.#serially(async () => {
      try {
        return await this.#balance();
      } catch (error) {
        this.#balloons = undefined;
        throw error;
      }
    });
  }

  async isMounted(): Promise<boolean> {
    const { files } = this.#platform;
    const inside = await files.stat(this.folder).catch(() => undefined);
    return inside !== undefined && inside.dev !== (await files.stat(this.#options.root)).dev;
  }

  async #balance(): Promise<number> {
    const image = this.#image;
    const isDoubted = this.#balloons === undefined || !(await this.isMounted());
    if (isDoubted) this.quotas = (await image.mount()) ? new Quotas(this.#platform, this.folder) : undefined;
    let balloons = (isDoubted ? undefined : this.#balloons) ?? (await image.balloons());
    const { space, imageBytes } = await this.#measure(balloons);
    this.space = space;
    const { inflateCount, deflateCount, extendBytes, restMs } = planSpace(space, this.demand);
    if (inflateCount > 0) {
      const firstName = Math.max(0, ...[...balloons.keys()].map(Number)) + 1;
      await image.inflate(Array.from({ length: inflateCount }, (_, index) => String(firstName + index)));
      balloons = await image.balloons();
    }
    const deflated = [...balloons.keys()].slice(0, deflateCount);
    const kept = new Map([...balloons].slice(deflateCount));
    const isChanged = isDoubted || inflateCount + deflateCount > 0 || space.unbackedBytes > 0;
    if (isChanged) await image.align([...kept.values()].flat(), imageBytes);
    if (deflateCount > 0) await image.deflate(deflated);
    this.#balloons = kept;
    if (extendBytes > 0) await image.extend(imageBytes, extendBytes);
    if (isChanged || extendBytes > 0) this.space = (await this.#measure(kept)).space;
    return restMs;
  }

  async #measure(balloons: ReadonlyMap<string, readonly Extent[]>): Promise<{ space: PoolSpace; imageBytes: number }> {
    const { files } = this.#platform;
    const { size, blocks } = await files.stat(this.#image.file);
    const { bavail, bsize } = await files.statfs(this.folder);
    const holeBytes = [...balloons.values()].flat().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    const unbackedBytes = Math.max(0, size - holeBytes - blocks * 512);
    const space = {
      ...(await this.#disk()),
      poolFreeBytes: bavail * bsize,
      unbackedBytes,
      balloonCount: balloons.size,
    };
    return { space, imageBytes: size };
  }

  async #disk(): Promise<Pick<PoolSpace, "diskBytes" | "diskFreeBytes" | "reserveBytes">> {
    const { blocks, bavail, bsize } = await this.#platform.files.statfs(this.#options.root);
    const diskBytes = blocks * bsize;
    return { diskBytes, diskFreeBytes: bavail * bsize, reserveBytes: this.#options.reserveBytesOf(diskBytes) };
  }
}
