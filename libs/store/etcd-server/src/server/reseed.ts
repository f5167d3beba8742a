/**
 * A member whose database is corrupt but whose log is intact fetches a peer's snapshot before it serves again.
 *
 * Three things trigger a reseed: a marker that the member wrote before exiting (its data differed from the majority's,
 * or it found a corrupt row), a failure to open the database, or a log without a database. The old database is kept as
 * `db.damaged` until the next start.
 */
import type { Clock, Timers } from "@triarch/base";
import { RestoreError } from "@triarch/mvcc";
import type { Platform } from "@triarch/platform";
import { RaftNodeError, reseedStateMachine, type PeerTls } from "@triarch/raft-node";
import { LevelStoreError, openLevelStore } from "@triarch/store-level";
import type { Logger } from "@triarch/telemetry";
import type { MemberDataDir } from "./data-dir.ts";
import { writeMarkFile } from "./mark-file.ts";
import { progressLog } from "./progress-log.ts";
import { receiveState } from "./state-stream.ts";

export interface ReseedMark {
  /** A human-readable reason. */
  readonly reason: string;
  /** The snapshot must reach this index. Otherwise the member would apply the same CORRUPT alarm again. */
  readonly minIndex: number;
  /** The decimal id of the member to try first, which was the leader when the marker was written. */
  readonly preferred: string;
}

/** Call before the process exits. The marker is durable when this resolves. */
export function writeReseedMark(platform: Platform, dir: MemberDataDir, mark: ReseedMark): Promise<void> {
  return writeMarkFile(platform, dir.reseedMark, mark);
}

/** @returns the reason to reseed without opening the database, or undefined if the database may be intact */
export async function reseedNeeded(platform: Platform, dir: MemberDataDir): Promise<ReseedMark | undefined> {
  if (platform.files.existsSync(dir.reseedMark)) {
    try {
      return JSON.parse(await platform.files.readFile(dir.reseedMark, "utf8")) as ReseedMark;
    } catch {
      return unmarked("unreadable reseed marker");
    }
  }
  const lost =
    platform.files.existsSync(dir.log) &&
    !platform.files.existsSync(dir.database) &&
    !platform.files.existsSync(dir.ready);
  return lost ? unmarked("there is a log and no database") : undefined;
}

/** @returns the reason to reseed if the startup error indicates corruption, and undefined otherwise */
export function damageFound(error: unknown): ReseedMark | undefined {
  const damaged = error instanceof LevelStoreError && error.failure.code === "damaged";
  const stale = error instanceof RaftNodeError && error.failure === "staleState";
  return damaged || stale || error instanceof RestoreError ? unmarked(error.message) : undefined;
}

function unmarked(reason: string): ReseedMark {
  return { reason, minIndex: 0, preferred: "" };
}

interface ReseedOptions {
  readonly dir: MemberDataDir;
  readonly mark: ReseedMark;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly peers: readonly { readonly id: bigint; readonly url: string }[];
  readonly peerTls: PeerTls | undefined;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly timers?: Pick<Timers, "every">;
  /** Cancels the reseed. */
  readonly signal: AbortSignal | undefined;
}

/** How often a member logs that it is still waiting. */
const waitingLogIntervalMs = 10_000;

/**
 * Retries until a peer supplies a snapshot, and logs periodically while it waits. If every member has lost its
 * database, they all wait for each other until an operator intervenes.
 * @throws RaftNodeError "lostLog" | "stopped" (no peers, or cancelled) | WalError | LevelStoreError "io"
 */
export async function reseed(platform: Platform, options: ReseedOptions): Promise<void> {
  const { mark, logger, clock, timers = platform.timers } = options;
  logger.warn({ reason: mark.reason }, "database is corrupt or missing; requesting a snapshot from a peer");
  const beganAtMs = clock.monotonicMs();
  let isReceiving = false;
  const line = timers.every(waitingLogIntervalMs, () => {
    const wasReceiving = isReceiving;
    isReceiving = false;
    if (wasReceiving) return;
    const waitedSeconds = Math.round((clock.monotonicMs() - beganAtMs) / 1000);
    logger.error({ reason: mark.reason, waitedSeconds }, waitingMessage);
  });
  try {
    const logProgress = progressLog(platform, logger, "receiving snapshot from a peer", clock);
    await takeState(platform, options, (bytes) => {
      isReceiving = true;
      logProgress(bytes);
    });
  } finally {
    line.cancel();
  }
}

const waitingMessage =
  "no peer has sent a snapshot yet, and nothing is served until one does. If all members log this, no database of " +
  "the cluster is left: stop them and restore a snapshot (triarch snapshot restore FILE)";

async function takeState(
  platform: Platform,
  options: ReseedOptions,
  onProgress: (bytes: number) => void,
): Promise<void> {
  const { dir, mark, memberId, clusterId, peers, peerTls, logger, signal } = options;
  const preferred = peers.filter(({ id }) => id.toString() === mark.preferred);
  await reseedStateMachine(
    {
      id: memberId,
      clusterId,
      dir: dir.root,
      peers: [...preferred, ...peers.filter((peer) => !preferred.includes(peer))],
      ...(peerTls === undefined ? {} : { tls: peerTls }),
      ...(signal === undefined ? {} : { signal }),
      minIndex: mark.minIndex,
      receive: async ({ index, term }, chunks) => {
        await platform.files.rm(dir.incoming, { recursive: true, force: true });
        const incoming = await openLevelStore({ directory: dir.incoming, bulkLoad: true }, { platform });
        try {
          await receiveState(chunks, incoming, onProgress);
          await incoming.write([], { index, term });
        } finally {
          await incoming.close();
        }
      },
      replace: async () => {
        await platform.files.rm(dir.damaged, { recursive: true, force: true });
        await platform.files.rename(dir.incoming, dir.ready);
        if (platform.files.existsSync(dir.database)) await platform.files.rename(dir.database, dir.damaged);
        await platform.files.rename(dir.ready, dir.database);
        await platform.files.rm(dir.reseedMark, { force: true });
      },
      logger,
    },
    { platform },
  );
}
