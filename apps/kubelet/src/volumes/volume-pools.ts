// The pools of this node's roots of volumes. @triarch/volumes is loaded with the first, so a node without one pays nothing.
import { hash } from "node:crypto";
import { basename, dirname, join } from "node:path";
import { amounts, homeNameOfLink, isSizeLimited, volumePool, type PersistentVolume } from "@triarch/apimachinery";
import { BoundedMap, messageOf, serialQueue } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { Home, Pool } from "@triarch/volumes";
import { ConfigError } from "../containers/config-source.ts";
import { SerialTask } from "../model/serial-task.ts";
import { exists } from "./existence.ts";
import type { LocalPathAccess } from "./local-path-access.ts";

export interface PoolSettings {
  /** The free space below which the kubelet evicts pods. */
  readonly thresholdBytesOf: (diskBytes: number) => number;
  readonly logger: Logger;
}

/** The pool exists and cannot be used, so its volumes are neither found nor missing. */
export class PoolError extends ConfigError {}

const marginBytes = 256 * 2 ** 20;
const retryMs = 5_000;
const stepTimeoutMs = 60_000;
const removalTimeoutMs = 3_600_000;
const limitsMax = 4_096;

const loadVolumes = () => import("@triarch/volumes");

export class VolumePools {
  /** The roots with a volume that has no limit and exceeds its request. Their pools grow until its pod is evicted. */
  readonly overgrownRoots = new Set<string>();
  /** Why each root has no pool, as of the last attempt to create one. */
  readonly obstacles = new Map<string, string>();
  /** Why each pool's last balance has failed. */
  readonly failures = new Map<string, string>();
  readonly #platform: Platform;
  readonly #access: LocalPathAccess;
  readonly #settings: PoolSettings;
  readonly #pools = new Map<string, { readonly pool: Pool; readonly rounds: SerialTask }>();
  /** By the volume's path. */
  readonly #limits = new BoundedMap<string, number | undefined>(limitsMax);
  readonly #inTurn = serialQueue();
  #onBalanced: (root: string, pool: Pool) => void = () => undefined;
  #isClosed = false;

  constructor(platform: Platform, access: LocalPathAccess, settings: PoolSettings) {
    this.#platform = platform;
    this.#access = access;
    this.#settings = settings;
  }

  follow(onBalanced: (root: string, pool: Pool) => void): void {
    this.#onBalanced = onBalanced;
  }

  /** A pool that is open. */
  get(root: string): Pool | undefined {
    return this.#pools.get(root)?.pool;
  }

  roots(): readonly string[] {
    return [...this.#pools.keys()];
  }

  /** Mounts the root's pool, and keeps it balanced. @returns undefined if it has none. @throws PoolError | HungPathError */
  async open(root: string): Promise<Pool | undefined> {
    if (!(await this.#access(root, (platform) => exists(platform, join(root, volumePool.image))))) {
      void this.#pools.get(root)?.rounds.close();
      this.#pools.delete(root);
      this.failures.delete(root);
      return undefined;
    }
    const fresh = await this.#newPool(root);
    const { pool, rounds } = this.#pools.get(root) ?? this.#adopt(root, fresh);
    try {
      await this.#balance(root, pool);
    } catch (cause) {
      const remedy = `if ${join(root, volumePool.image)} is damaged, run \`xfs_repair\` on it, or move it away and restore its volumes`;
      throw new PoolError(`${messageOf(cause)}; ${remedy}`, { cause });
    } finally {
      rounds.request();
    }
    return pool;
  }

  balanceSoon(root: string): void {
    this.#pools.get(root)?.rounds.request();
  }

  /** The home for a new directory: in the pool, which is created if need be, or else a plain one. @param key makes it unique */
  async newHome(path: string, key: string): Promise<Home> {
    const { hasVolumeFailure, plainHome, pooledHome } = await loadVolumes();
    const [root, name] = [dirname(path), basename(path)];
    try {
      await this.#inTurn(async () => {
        if ((await this.open(root)) === undefined) await (await this.#newPool(root)).create();
      });
    } catch (error) {
      if (!hasVolumeFailure(error, "invalid", "program")) throw error;
      this.obstacles.set(root, error.message);
    }
    if ((this.get(root) ?? (await this.open(root))) === undefined) return plainHome(root, name);
    return pooledHome(root, name, `${name.slice(0, 128)}.${hash("sha256", key).slice(0, 16)}`);
  }

  /** Creates the empty directory of a pooled volume. */
  async create(home: Home): Promise<void> {
    const { createData, publish } = await loadVolumes();
    const signal = this.#platform.timers.timeout(stepTimeoutMs);
    await createData(this.#platform, home, signal);
    await this.get(home.root)?.quotas?.claim(home.data);
    this.forgetLimit(home.path);
    await publish(this.#platform, home, signal);
  }

  /** Of a directory that exists. */
  async homeOf(path: string): Promise<Home> {
    const { plainHome, pooledHome } = await loadVolumes();
    const homeName = await this.#homeNameAt(path);
    const [root, name] = [dirname(path), basename(path)];
    return homeName === undefined ? plainHome(root, name) : pooledHome(root, name, homeName);
  }

  /** Gives a pooled volume the size of its PersistentVolume, where the kernel can. */
  async limit(path: string, volume: PersistentVolume): Promise<void> {
    const limitBytes = limitBytesOf(volume);
    if (this.#limits.has(path) && this.#limits.get(path) === limitBytes) return;
    if ((await this.#homeNameAt(path)) === undefined) return;
    const pool = this.get(dirname(path)) ?? (await this.open(dirname(path)));
    await pool?.quotas?.limit(`${path}/`, limitBytes);
    this.#limits.set(path, limitBytes);
  }

  /** After the volume got another root, which is another project. */
  forgetLimit(path: string): void {
    this.#limits.delete(path);
  }

  /** Removes the files that a link leads to, if they are in the root's pool, and returns their space to the disk. */
  async removeLinked(root: string, link: string): Promise<void> {
    const homeName = await this.#homeNameAt(link);
    if (homeName === undefined || (await this.open(root)) === undefined) return;
    const { discard, pooledHome } = await loadVolumes();
    const { work } = pooledHome(root, homeName, homeName);
    await discard(this.#platform, work, this.#platform.timers.timeout(removalTimeoutMs));
    await this.open(root);
  }

  /** The pools stay mounted. */
  close(): void {
    this.#isClosed = true;
    for (const { rounds } of this.#pools.values()) void rounds.close();
  }

  async #homeNameAt(path: string): Promise<string | undefined> {
    const target = await this.#access(dirname(path), ({ files }) =>
      files.readlink(path).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== "EINVAL" && error.code !== "ENOENT") throw error;
        return "";
      }),
    );
    return homeNameOfLink(target);
  }

  async #newPool(root: string): Promise<Pool> {
    const reserveBytesOf = (diskBytes: number): number => {
      const thresholdBytes = this.#settings.thresholdBytesOf(diskBytes);
      return this.overgrownRoots.has(root) ? thresholdBytes / 4 : thresholdBytes + marginBytes;
    };
    return new (await loadVolumes()).Pool(this.#platform, { root, reserveBytesOf });
  }

  #adopt(root: string, pool: Pool): { readonly pool: Pool; readonly rounds: SerialTask } {
    const rounds = new SerialTask(this.#platform.timers, () => this.#balance(root, pool).catch(() => retryMs));
    if (this.#isClosed) void rounds.close();
    this.#pools.set(root, { pool, rounds });
    this.obstacles.delete(root);
    return { pool, rounds };
  }

  async #balance(root: string, pool: Pool): Promise<number> {
    try {
      const restMs = await pool.balance();
      this.failures.delete(root);
      return restMs;
    } catch (error) {
      const message = messageOf(error);
      if (this.failures.get(root) !== message)
        this.#settings.logger.warn({ root, error: message }, "a pool has failed");
      this.failures.set(root, message);
      throw error;
    } finally {
      this.#onBalanced(root, pool);
    }
  }
}

export function requestedBytesOf({ spec }: PersistentVolume): number {
  return amounts(spec?.capacity ?? {}).get("storage") ?? 0;
}

/** Undefined for a volume that has no limit. */
export function limitBytesOf(volume: PersistentVolume): number | undefined {
  return (isSizeLimited(volume) && requestedBytesOf(volume)) || undefined;
}
