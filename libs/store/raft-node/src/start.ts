import { join } from "node:path";
import { assert } from "@triarch/base";
import type { Platform, WithPlatform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { nodeWalDisk } from "@triarch/wal";
import { defaultLimits } from "./limits.ts";
import { MemberHistory } from "./history/member-history.ts";
import { Driver } from "./node/driver.ts";
import { recoverLog, type RecoveredLog } from "./node/log-recovery.ts";
import type { RaftNode, RaftNodeOptions } from "./types.ts";

/**
 * Opens or creates the member's log, applies the entries known to be committed, listens for peers and connects to them.
 * Resolves without waiting for a leader.
 *
 * @throws WalError | RaftNodeError "lostLog" | "staleState" | the system error if the address cannot be bound
 */
export async function startRaftNode(options: RaftNodeOptions, { platform }: WithPlatform): Promise<RaftNode> {
  const { id, clusterId, dir, initialMembers, segmentSizeBytes, stateMachine } = options;
  assert(new Set(initialMembers.map((member) => member.id)).size === initialMembers.length, "member ids are unique");
  if (options.transport === undefined) await platform.files.mkdir(dir, { recursive: true });
  const disk = options.walDisk ?? nodeWalDisk(join(dir, "wal"), { platform });
  const { catchUpEntries, catchUpBytesMax } = { ...defaultLimits, ...options.limits };
  const log = await recoverLog({
    id,
    clusterId,
    dir,
    disk,
    initialMembers,
    segmentSizeBytes,
    join: options.join ?? false,
    catchUp: { entriesMax: catchUpEntries, bytesMax: catchUpBytesMax },
    durableIndex: stateMachine.durableIndex(),
    logger: options.logger ?? silentLogger,
  });
  const driver = new Driver(platform, options, log, await openHistory(platform, options, log));
  try {
    await driver.start();
  } catch (error) {
    await driver.stop();
    throw error;
  }
  return driver;
}

/** An injected transport has no handshake in which to compare histories, and its member may have no directory. */
async function openHistory(
  platform: Platform,
  { dir, transport, clock = platform.clock, logger = silentLogger }: RaftNodeOptions,
  { storage, wal }: RecoveredLog,
): Promise<MemberHistory | undefined> {
  if (transport !== undefined) return undefined;
  try {
    return await MemberHistory.open(platform, { dir, clock, logger, storage });
  } catch (error) {
    await wal.close();
    throw error;
  }
}
