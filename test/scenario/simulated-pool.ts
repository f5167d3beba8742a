// A pool on a simulated machine: a file system with a journal of its own, which has no quotas and never fills up.
import { join } from "node:path";
import { volumePool } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { Pool as RealPool, type PoolOptions } from "../../libs/node/volumes/src/pool/pool.ts";
import { poolBytes, storageOf } from "./simulated-storage.ts";

const restMs = 60_000;

/** @public The kubelet uses it. */
export class Pool extends RealPool {
  readonly #platform: Platform;
  readonly #root: string;

  constructor(platform: Platform, options: PoolOptions) {
    super(platform, options);
    this.#platform = platform;
    this.#root = options.root;
  }

  override create(): Promise<void> {
    return this.#platform.files.writeFile(join(this.#root, volumePool.image), "", { flush: true });
  }

  override async balance(): Promise<number> {
    await this.#platform.files.mkdir(this.folder, { recursive: true });
    assertDefined(storageOf(this.#platform), "only a machine with storage has pools").mountPool(this.folder);
    const disk = { diskBytes: 2 * poolBytes, diskFreeBytes: 0, reserveBytes: 0 };
    this.space = { ...disk, poolFreeBytes: poolBytes, unbackedBytes: 0, balloonCount: 0 };
    return restMs;
  }
}
