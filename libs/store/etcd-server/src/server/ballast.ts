// The disk space that a member holds against other writers on its file system, such as the volumes of pods:
// - blocks past the end of the WAL's segment and of LevelDB's log, so that appends succeed on a disk that is full;
// - empty files with allocated blocks in member/ballast/, which it removes to make room for new files (ballast-plan.ts).
// Nothing is written to take the space, and no file's length changes, so neither a reader nor a copy notices it.
import { constants } from "node:fs";
import { join } from "node:path";
import { ignoreMissing, type Clock } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { MemberOptions } from "../start-store.ts";
import { pieceBytesOf, planBallast, usableBytes, type BallastState } from "./ballast-plan.ts";
import { memberDataDir, type MemberDataDir } from "./data-dir.ts";
import type { DiskSpace } from "./disk-health.ts";
import { readDiskSpace, readWritableSpace, type SpaceGauge } from "./disk-space.ts";

/** Twice LevelDB's write buffer, and more than half an hour of a small cluster's Leases. */
const logAheadBytes = 8 * 1024 * 1024;
/** While the disk has room. */
const reviewIntervalMs = 5_000;
const statBlockBytes = 512;
/** A piece gets its number only when it has its blocks, so that a crash leaves none that is counted and empty. */
const unfinishedPiece = "new";

interface BallastOptions {
  readonly dataDir: string;
  readonly ballastBytes: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Each measurement also adjusts the ballast, if the member has one. */
export function spaceGaugeOf(platform: Platform, options: MemberOptions): SpaceGauge {
  const { dataDir, ballastBytes, logger, clock = platform.clock } = options;
  if (ballastBytes === undefined) {
    const { database } = memberDataDir(dataDir);
    return ({ isStarting }) => readDiskSpace(platform, isStarting ? dataDir : database);
  }
  const ballast = new Ballast(platform, { dataDir, ballastBytes, clock, logger });
  return (phase) => ballast.adjust(phase);
}

class Ballast {
  readonly #platform: Platform;
  readonly #options: BallastOptions;
  readonly #dir: MemberDataDir;
  #pieces: string[] = [];
  #reviewedAtMs = -Infinity;
  #isTakingFutile = false;

  constructor(platform: Platform, options: BallastOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#dir = memberDataDir(options.dataDir);
  }

  /** Releases or takes space as needed. Calls must not overlap. @returns the space that the member can count on */
  async adjust({ isStarting }: { readonly isStarting: boolean }): Promise<DiskSpace> {
    const { ballastBytes, clock, logger } = this.#options;
    let space = await readWritableSpace(this.#platform, this.#options.dataDir);
    const pieceBytes = pieceBytesOf(ballastBytes, space);
    const state = (): BallastState => ({
      ...space,
      pieceBytes,
      heldPieces: this.#pieces.length,
      unchangedMs: 0,
      isStarting,
    });
    const isDue = space.freeBytes < pieceBytes || clock.monotonicMs() - this.#reviewedAtMs >= reviewIntervalMs;
    // Blocks of a tmpfs are memory.
    if (isDue && !space.isMemory) {
      this.#reviewedAtMs = clock.monotonicMs();
      await this.#review(state()).catch((error: unknown) => logger.warn({ error }, "failed to adjust the ballast"));
      space = await readWritableSpace(this.#platform, this.#options.dataDir);
    }
    return { freeBytes: usableBytes(state()), diskBytes: space.diskBytes };
  }

  async #review(given: BallastState): Promise<void> {
    const { files, clock } = this.#platform;
    const { ballast, log, database } = this.#dir;
    this.#pieces = (await this.#list(ballast)).filter((name) => name !== unfinishedPiece);
    // The folder's time outlasts a restart. After a step of the clock, a piece is released early rather than late.
    const changedAtMs = this.#pieces.length === 0 ? 0 : (await files.stat(ballast)).mtimeMs;
    const unchangedMs = Math.abs(clock.nowMs() - changedAtMs);
    const plan = (takenBytes = 0) =>
      planBallast({ ...given, freeBytes: given.freeBytes - takenBytes, heldPieces: this.#pieces.length, unchangedMs });
    if (plan() === "release") await this.#release(given.freeBytes);
    if (given.isStarting) return;
    await this.#allocateAhead(log, ".wal");
    await this.#allocateAhead(database, ".log");
    for (let taken = 0; plan(taken * given.pieceBytes) === "take" && !this.#isTakingFutile; taken++) {
      if (!(await this.#take(given.pieceBytes))) break;
    }
  }

  async #release(freeBytes: number): Promise<void> {
    await this.#platform.files.rm(join(this.#dir.ballast, this.#pieces.pop() ?? ""));
    const fields = { freeBytes, piecesLeft: this.#pieces.length };
    this.#options.logger.warn(fields, "the disk is full; released a piece of the store's ballast");
  }

  async #take(pieceBytes: number): Promise<boolean> {
    const { files } = this.#platform;
    let number = 0;
    while (this.#pieces.includes(String(number))) number += 1;
    const path = join(this.#dir.ballast, unfinishedPiece);
    await files.mkdir(this.#dir.ballast, { recursive: true });
    const isAllocated = await this.#allocate(path, constants.O_CREAT, pieceBytes);
    // ZFS reports success and allocates nothing.
    if (isAllocated && (await files.stat(path)).blocks * statBlockBytes >= pieceBytes) {
      await files.rename(path, join(this.#dir.ballast, String(number)));
      this.#pieces.push(String(number));
      return true;
    }
    await files.rm(path);
    this.#isTakingFutile = (await readWritableSpace(this.#platform, this.#options.dataDir)).freeBytes >= pieceBytes;
    if (this.#isTakingFutile)
      this.#options.logger.warn({}, "the file system cannot preallocate space, so the store holds no ballast");
    return false;
  }

  /** The names of both kinds of log sort by age, apart from their length. */
  async #allocateAhead(folder: string, suffix: string): Promise<void> {
    const names = (await this.#list(folder)).filter((name) => name.endsWith(suffix));
    const newest = names.sort((left, right) => left.length - right.length).at(-1);
    if (newest === undefined) return;
    const path = join(folder, newest);
    try {
      const { size, blocks } = await this.#platform.files.stat(path);
      if (blocks * statBlockBytes - size < logAheadBytes / 2) await this.#allocate(path, 0, size + logAheadBytes);
    } catch (error) {
      ignoreMissing(error);
    }
  }

  async #allocate(path: string, flags: number, sizeBytes: number): Promise<boolean> {
    const { descriptors } = this.#platform;
    const fd = await descriptors.open(path, constants.O_WRONLY | flags, 0o600);
    try {
      return descriptors.allocate(fd, sizeBytes);
    } finally {
      await descriptors.close(fd);
    }
  }

  async #list(folder: string): Promise<string[]> {
    return ((await this.#platform.files.readdir(folder).catch(ignoreMissing)) ?? []).sort();
  }
}
