/**
 * Reseeds a member whose state is lost or corrupt but whose log is intact. The member fetches a peer's snapshot and
 * keeps its id, which is safe because the log still holds its vote and the entries that it acknowledged.
 *
 * Invariants:
 * I1. A snapshot older than the start of the log is rejected, because the entries in between would be missing.
 * I2. If the log does not contain the snapshot's last entry (it ends earlier, or has another term there), the snapshot
 *     is recorded in the WAL before it is installed, exactly like a leader's snapshot, so that the next start completes
 *     the installation. Log entries beyond such a snapshot were never committed, or the leader sends them again.
 */
import { join } from "node:path";
import type { Platform, WithPlatform } from "@triarch/platform";
import type { MemberId } from "@triarch/raft";
import type { Logger } from "@triarch/telemetry";
import { nodeWalDisk, openWal, walExists } from "@triarch/wal";
import type { WalReplay } from "@triarch/wal";
import { fetchState } from "../transport/state-transfer.ts";
import { RaftNodeError } from "../types.ts";
import type { LogPosition, PeerTls, SnapshotMeta } from "../types.ts";

export interface ReseedOptions {
  readonly id: MemberId;
  readonly clusterId: bigint;
  /** The same directory as `RaftNodeOptions.dir`. */
  readonly dir: string;
  /** Peers are tried in order until one supplies a usable snapshot. */
  readonly peers: readonly { readonly id: MemberId; readonly url: string }[];
  readonly tls?: PeerTls;
  /** The lowest acceptable snapshot index. */
  readonly minIndex: number;
  /** Stores the snapshot durably next to the old state. */
  readonly receive: (meta: SnapshotMeta, chunks: AsyncIterable<Uint8Array>) => Promise<void>;
  /** Atomically replaces the old state with the received one. */
  readonly replace: () => Promise<void>;
  readonly logger: Logger;
  readonly signal?: AbortSignal;
}

/** The delay between rounds over all peers. */
const retryMs = 500;
/** Failures are logged once per this many rounds. */
const roundsPerLogLine = 20;

/**
 * Call before the node starts. Retries until a peer supplies a snapshot.
 * @throws RaftNodeError "lostLog" when there is no log | "stopped" when aborted or there is no peer | WalError
 */
export async function reseedStateMachine(options: ReseedOptions, { platform }: WithPlatform): Promise<LogPosition> {
  const { id, clusterId, dir, peers, logger, signal } = options;
  const disk = nodeWalDisk(join(dir, "wal"), { platform });
  if (!(await walExists(disk))) {
    throw new RaftNodeError(
      "lostLog",
      `the state in ${dir} is damaged and there is no log: this member's vote is forgotten. Remove it from the ` +
        "cluster and add it again under a new id.",
    );
  }
  if (peers.length === 0) {
    throw new RaftNodeError(
      "stopped",
      `the state in ${dir} is damaged, and a lone member has no peer to recover from: restore it from a snapshot`,
    );
  }
  const { wal, replay } = await openWal({ disk, metadata: { clusterId, memberId: id } });
  try {
    for (let round = 0; ; round++) {
      for (const peer of peers) {
        if (signal?.aborted === true) throw new RaftNodeError("stopped", "recovery from a peer was cancelled");
        try {
          return await takeFrom(platform, peer, options, replay, (batch) => wal.append(batch));
        } catch (error) {
          if (error instanceof LocalFailure) throw error.cause;
          if (round % roundsPerLogLine > 0) continue;
          logger.warn({ peer: peer.id.toString(16), error: String(error) }, "no snapshot from this peer yet");
        }
      }
      await platform.timers.sleep(retryMs, signal === undefined ? {} : { signal }).catch(() => undefined);
    }
  } finally {
    await wal.close();
  }
}

/** A failure of the local disk, for which trying another peer would not help. */
class LocalFailure extends Error {
  override readonly name = "LocalFailure";
}

async function takeFrom(
  platform: Platform,
  peer: ReseedOptions["peers"][number],
  { id, clusterId, tls, minIndex, receive, replace, logger }: ReseedOptions,
  replay: WalReplay,
  append: (batch: { readonly installing: SnapshotMeta; readonly sync: true }) => Promise<void>,
): Promise<LogPosition> {
  const state = await fetchState(platform, { own: { clusterId, memberId: id }, peer: peer.id, url: peer.url, tls });
  const { meta } = state;
  try {
    const needed = Math.max(minIndex, replay.snapshot.index); // I1
    if (meta.index < needed) throw new Error(`its state is at index ${meta.index}, ${needed} is needed`);
    await receive(meta, state.chunks);
  } finally {
    state.close();
  }
  try {
    if (!leadsTo(replay, meta)) await append({ installing: meta, sync: true }); // I2
    await replace();
  } catch (error) {
    throw new LocalFailure("failed to install the received snapshot", { cause: error });
  }
  logger.info({ peer: peer.id.toString(16), index: meta.index, term: meta.term }, "restored store from peer snapshot");
  return { index: meta.index, term: meta.term };
}

function leadsTo({ snapshot, entries }: WalReplay, { index, term }: LogPosition): boolean {
  if (index === snapshot.index) return term === snapshot.term;
  const first = entries[0]?.index ?? 0;
  return entries[index - first]?.term === term;
}
