import type { Clock } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { PeerTls, RaftNode, RaftTiming, startRaftNode } from "@triarch/raft-node";
import type { Logger, Registry } from "@triarch/telemetry";
import type { TokenOptions } from "./auth/tokens.ts";
import type { StartExtension } from "./extension/extension.ts";
import { abandonedError, readAbandonedMark } from "./members/abandoned-mark.ts";
import { identityOf, type Identity } from "./members/identity.ts";
import type { InitialMember } from "./members/membership.ts";
import { openLocal, type Local } from "./open-local.ts";
import { runServer } from "./run-server.ts";
import type { AutoCompactionPolicy } from "./server/auto-compaction.ts";
import { spaceGaugeOf } from "./server/ballast.ts";
import { memberDataDir, type MemberDataDir } from "./server/data-dir.ts";
import { MemberDatabase } from "./server/database.ts";
import { waitForDiskSpace } from "./server/disk-space.ts";
import type { EtcdServer } from "./server/etcd-server.ts";
import { damageFound, reseed, reseedNeeded, writeReseedMark, type ReseedMark } from "./server/reseed.ts";
import { startNode } from "./start-node.ts";

export interface MemberOptions {
  /** This member's name; one of `initialMembers`. */
  readonly name: string;
  /** Holds `member/`. Created if missing. */
  readonly dataDir: string;
  /** Identical on all members. A different token identifies a different cluster. */
  readonly clusterToken: string;
  /** All initial members, including this one, identical on every member. A single entry makes a one-member cluster. */
  readonly initialMembers: readonly InitialMember[];
  /** By default the id is derived from the initial members, which is correct only if they are the founding members. */
  readonly clusterId?: bigint;
  /**
   * True for a new member that was added to a running cluster with `memberAdd`. It requires `clusterId` and an `id` for
   * each of `initialMembers`, which then lists the peers to contact. It has no effect once the member has a log.
   */
  readonly join?: boolean;
  /** The URLs of this member's etcd port, which are published to the cluster. */
  readonly clientUrls?: readonly string[];
  readonly listenPeer: { readonly host: string; readonly port: number };
  /** If absent, peers use plain TCP, which is meant for tests and for a single member on loopback. */
  readonly peerTls?: PeerTls;
  /** Returns a member's current peer URL by name. Defaults to its first configured peer URL. */
  readonly peerUrlOf?: (name: string) => string | undefined;
  /** The URL of a member that has moved, which overrides every other source. */
  readonly movedPeerUrl?: (id: bigint) => string | undefined;
  /** The members that were last known, with their peer URLs. A damaged database names none, and may be fetched from these. */
  readonly knownMembers?: () => ReadonlyMap<bigint, string>;
  /** A positive number that the other members see in `StoreStatus.peerVersions`. */
  readonly applicationVersion?: number | undefined;
  readonly timing?: Partial<RaftTiming>;
  /** Size of the live data, history included, at which writes are rejected. Default 2 GiB. */
  readonly quotaBytes?: number;
  /** Disk space that the member holds against other writers on its file system. Default none. */
  readonly ballastBytes?: number;
  /** Default: periodic, 5 minutes. */
  readonly autoCompaction?: AutoCompactionPolicy;
  /** Starts work that runs beside this member, such as backups. It is called once, when the member has started. */
  readonly startExtension?: StartExtension;
  /** The interval at which the leader compares all members' hashes. 0 disables the check. Default 1 minute. */
  readonly hashCheckIntervalMs?: number;
  readonly requestTimeoutMs?: number;
  /** The kind of auth token issued to clients of the etcd port. Default simple. Identical on all members. */
  readonly authTokens?: TokenOptions;
  /** bcrypt's work factor for new passwords, from 4 to 31. Default 10. */
  readonly bcryptCost?: number;
  /** The size of rows beyond the saved key index at which it is saved again. Default 16 MiB. */
  readonly unsavedBytesMin?: number;
  /** The interval at which time-outs, leases, the quota and the saved key index are checked. Default 500 ms. */
  readonly sweepIntervalMs?: number;
  readonly clock?: Clock;
  /** Replaces the Raft driver, for tests of the layers above it. */
  readonly startRaft?: (options: Parameters<typeof startRaftNode>[0]) => Promise<RaftNode>;
  readonly logger: Logger;
  /** The registry for the store's metrics. */
  readonly registry?: Registry;
  /** The start is waiting, for disk space or for a peer's snapshot. Called once for each of these. */
  readonly onWaiting?: (reason: string) => void;
  /** Cancels a start that is waiting for disk space or for a peer's snapshot. */
  readonly signal?: AbortSignal;
  /** Called once if the disk, the log or the state machine fails. The store has stopped, and the process must exit. */
  readonly onFatal: (error: Error) => void;
  /**
   * The total time that this thread has waited for events. With it, the time that a finished sync spends waiting for a
   * busy thread does not count against the disk.
   */
  readonly idleMs?: () => number;
  /** Called about once per heartbeat while this member is up to date and part of a working quorum. */
  readonly onQuorumContact?: (distanceMs: number) => void;
}

export interface RunningStore {
  readonly server: EtcdServer;
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly peerAddress: { readonly host: string; readonly port: number };
  /** Stops accepting requests, transfers leadership and persists all applied entries. */
  close(): Promise<void>;
}

/**
 * Starts one member: opens its database, rebuilds the state, replays the log and connects to its peers. Resolves
 * without waiting for a leader. If the database is corrupt but the log is intact, it first waits indefinitely for a
 * peer's snapshot.
 *
 * @throws LevelStoreError | WalError | RaftNodeError | Error naming what is wrong with the data directory or the
 * options
 */
export async function startStoreMember(platform: Platform, options: MemberOptions): Promise<RunningStore> {
  const identity = identityOf(options);
  const dir = memberDataDir(options.dataDir);
  const abandoned = readAbandonedMark(options.dataDir, { platform });
  if (abandoned !== undefined) throw abandonedError(options.dataDir, abandoned);
  await waitForDiskSpace(platform, options, spaceGaugeOf(platform, options));
  const needed = await reseedNeeded(platform, dir);
  if (needed !== undefined) {
    await reseedFromPeer(platform, options, identity, dir, needed);
    return openAndRun(platform, options, identity, dir);
  }
  try {
    const running = await openAndRun(platform, options, identity, dir);
    await platform.files.rm(dir.damaged, { recursive: true, force: true });
    return running;
  } catch (error) {
    const found = damageFound(error);
    if (found === undefined) throw error;
    await reseedFromPeer(platform, options, identity, dir, found);
    return openAndRun(platform, options, identity, dir);
  }
}

async function reseedFromPeer(
  platform: Platform,
  options: MemberOptions,
  identity: Identity,
  dir: MemberDataDir,
  mark: ReseedMark,
): Promise<void> {
  const { peerTls, logger, onWaiting, signal, clock = platform.clock } = options;
  const { memberId, clusterId } = identity;
  const peers = reseedPeers(options, identity);
  onWaiting?.(mark.reason);
  await reseed(platform, { dir, mark, memberId, clusterId, peers, peerTls, logger, clock, signal });
}

/** The initial members are not enough: a cluster's founder has no others, and those of a later member may all be gone. */
function reseedPeers(options: MemberOptions, { memberId, idOf }: Identity): { id: bigint; url: string }[] {
  const { initialMembers, peerUrlOf, knownMembers, movedPeerUrl } = options;
  const urls = new Map(knownMembers?.());
  for (const member of initialMembers) {
    if (!urls.has(idOf(member))) urls.set(idOf(member), peerUrlOf?.(member.name) ?? member.peerUrls[0] ?? "");
  }
  urls.delete(memberId);
  return [...urls].map(([id, url]) => ({ id, url: movedPeerUrl?.(id) ?? url }));
}

async function openAndRun(
  platform: Platform,
  options: MemberOptions,
  identity: Identity,
  dir: MemberDataDir,
): Promise<RunningStore> {
  const database = await MemberDatabase.open(platform, dir, options.logger);
  const fatal = onceFatal(options, database);
  try {
    const local = await openLocal(platform, options, identity, database, fatal);
    const node = await startNode(platform, options, identity, dir, local, fatal);
    exitOnCorruption(platform, options, identity, dir, local, node, fatal);
    return runServer(platform, options, identity, local, node);
  } catch (error) {
    database.suspect();
    await database.close();
    throw error;
  }
}

/** From now on, corruption is fatal, and leaves a marker that makes the next start fetch a peer's snapshot. */
function exitOnCorruption(
  platform: Platform,
  options: MemberOptions,
  identity: Identity,
  dir: MemberDataDir,
  { database, untrusted }: Local,
  node: RaftNode,
  fatal: (error: unknown) => void,
): void {
  const markAndExit = (error: Error, minIndex: number): void => {
    // A single member has no peer to reseed from, and the next read from its disk may succeed.
    if (reseedPeers(options, identity).length === 0) return fatal(error);
    const mark = {
      reason: error.message,
      minIndex,
      preferred: node.leader === identity.memberId ? "" : node.leader.toString(),
    };
    writeReseedMark(platform, dir, mark).then(() => fatal(error), fatal);
  };
  database.watchForDamage((error) => markAndExit(error, 0));
  untrusted.then(
    (index) =>
      markAndExit(
        new Error(
          "this member's data differ from the majority's; it restores from a peer's snapshot at the next start",
        ),
        index,
      ),
    fatal,
  );
}

function onceFatal({ logger, onFatal }: MemberOptions, database: MemberDatabase): (error: unknown) => void {
  let reported = false;
  return (error) => {
    const failure = error instanceof Error ? error : new Error(String(error));
    logger.error({ error: failure.stack ?? failure.message }, "fatal store error");
    if (reported) return;
    reported = true;
    database.suspect();
    onFatal(failure);
  };
}
