// Reads the newest state that a member's files contain: its database plus every readable WAL entry after it.
// Entries that the member does not know to be committed are included, because the leader may have acknowledged them.
// All work is done on a copy.
import { basename } from "node:path";
import { prefixEnd, utf8, utf8Text } from "@triarch/base";
import { AuthError } from "@triarch/etcd-auth";
import { InternalRaftRequest } from "@triarch/etcd-proto";
import { LeaseError } from "@triarch/lease";
import { MvccError } from "@triarch/mvcc";
import type { Platform, WithPlatform } from "@triarch/platform";
import type { Entry } from "@triarch/raft";
import { truncateAtLogHole, type AppliedPosition, type BucketRow } from "@triarch/store-level";
import { nodeWalDisk, verifyWal, WalError, walRecords } from "@triarch/wal";
import { describeAbandoned, readAbandonedMark } from "../members/abandoned-mark.ts";
import { applyMemberChange, loggedChangeOf } from "../members/member-changes.ts";
import { Membership } from "../members/membership.ts";
import { applyRequest, type ReplicatedState } from "../server/applier.ts";
import { memberDataDir } from "../server/data-dir.ts";
import { MemberDatabase } from "../server/database.ts";
import { EtcdServerError } from "../server/errors.ts";
import { pause } from "../server/pause.ts";
import type { StoreMember } from "../store-client.ts";
import type { LiveRow } from "./live-rows.ts";
import { snapshotFile } from "./snapshot-file.ts";

export interface SalvagedMember {
  /** The index and term of the last entry that the state includes. */
  readonly index: number;
  readonly term: number;
  /** The highest of the included entries that is known to be committed. */
  readonly commitIndex: number;
  readonly revision: number;
  /** The members after the last committed change. */
  readonly members: readonly StoreMember[];
  /** Empty if the member can start from its files. */
  readonly damage: readonly string[];
  /** A peer has seen the member in a later state. */
  readonly isReverted?: boolean;
}

/**
 * @param options.output where to write the state as a snapshot file
 * @throws Error if the database is missing, or damaged in a way that the WAL cannot make up for
 */
export async function salvageMember(
  options: {
    readonly dataDir: string;
    readonly scratchDir: string;
    readonly output?: string;
    /** Receives the live rows below these prefixes. */
    readonly inspect?: { readonly prefixes: readonly string[]; readonly visit: (row: LiveRow) => void };
  },
  { platform }: WithPlatform,
): Promise<SalvagedMember> {
  const [original, copy] = [memberDataDir(options.dataDir), memberDataDir(options.scratchDir)];
  const source = [original.ready, original.database].find((path) => platform.files.existsSync(path));
  if (source === undefined) throw new Error(`there is no database in ${options.dataDir}`);
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => platform.files.rm(copy.root, { recursive: true, force: true }));
  await copyDatabase({ from: source, to: copy.database }, { platform });
  const hole = await truncateAtLogHole(copy.database, { platform });
  const database = cleanup.adopt(await MemberDatabase.open(platform, copy), (opened) => opened.close());
  const applied = database.level.appliedPosition();
  const state = await database.load(platform.clock, new Membership(), 0n, { joins: true });
  const { entries, commitIndex, damage } = await readTail(platform, original.log, applied);
  if (hole !== undefined) damage.push(`LevelDB log ${hole.name} is damaged at byte ${hole.offset}`);
  if (platform.files.existsSync(original.reseedMark)) damage.push("the member had marked its database as corrupt");
  const abandoned = readAbandonedMark(options.dataDir, { platform });
  if (abandoned !== undefined) damage.push(`it ${describeAbandoned(abandoned)}`);
  const { index, term } = entries.at(-1) ?? applied;
  if (index === 0 && hole !== undefined) throw new Error(damage.join("; "));
  const rows = entries.flatMap((entry) => rowsOf(state, entry));
  const committed = entries.filter((entry) => entry.index <= commitIndex);
  for (const entry of committed) if (entry.type !== "normal") changeMembers(state.membership, entry);
  const { revision } = state.mvcc;
  for (const prefix of options.inspect?.prefixes ?? []) {
    const { kvs } = state.mvcc.range({ key: utf8(prefix), rangeEnd: prefixEnd(utf8(prefix)) });
    for (const { key, value, modRevision } of kvs) options.inspect?.visit({ key: utf8Text(key), value, modRevision });
  }
  if (options.output !== undefined) {
    await database.level.write(rows, { index, term });
    const confState = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
    const { chunks } = await snapshotFile(database.level.snapshot(), { revision, confState, pause });
    await platform.files.writeFile(options.output, chunks, { mode: 0o600 });
  }
  const salvaged = { index, term, commitIndex: Math.min(index, commitIndex), revision };
  const reverted = abandoned?.cause === "reverted" && { isReverted: true };
  return { ...salvaged, members: state.membership.list(), damage, ...reverted };
}

/** Copies a LevelDB directory. LOCK is skipped, because closing it would release this process's lock. */
export function copyDatabase(
  { from, to }: { readonly from: string; readonly to: string },
  { platform }: WithPlatform,
): Promise<void> {
  return platform.files.cp(from, to, {
    recursive: true,
    dereference: true,
    filter: (path) => basename(path) !== "LOCK",
  });
}

/** The contiguous entries after `applied`, up to the first damage. */
async function readTail(platform: Platform, directory: string, applied: AppliedPosition) {
  const tail = { entries: [] as Entry[], commitIndex: applied.index, damage: [] as string[] };
  // A restored member has no WAL until its first start.
  if (applied.index === 0 && !platform.files.existsSync(directory)) return tail;
  const disk = nodeWalDisk(directory, { platform });
  let base = applied.index;
  try {
    for await (const record of walRecords(disk, { fromIndex: applied.index })) {
      // The first segment begins after the initial configuration, which has no entries.
      if (record.kind === "segment" && record.header.sequence === 0) base ||= record.header.firstIndex - 1;
      if (record.kind === "hardState") tail.commitIndex = Math.max(tail.commitIndex, record.hardState.commit);
      // A leader's snapshot supersedes the entries written before it.
      if (record.kind === "installing" && record.snapshot.index <= applied.index) tail.entries.length = 0;
      if (record.kind !== "entry") continue;
      const offset = record.entry.index - base - 1;
      if (offset > tail.entries.length) continue;
      tail.entries.length = Math.max(0, offset);
      if (offset >= 0) tail.entries.push(record.entry);
    }
    const { lastIndex, snapshot } = await verifyWal(disk);
    const reached = tail.entries.at(-1)?.index ?? base;
    const known = Math.max(lastIndex, snapshot.index);
    if (reached < known)
      tail.damage.push(`entries ${reached + 1} to ${known} are lost: the WAL does not continue the database`);
  } catch (error) {
    if (!(error instanceof WalError)) throw error;
    tail.damage.push(
      `${error.file} is ${error.offset < 0 ? "missing or unreadable" : `damaged at byte ${error.offset}`}`,
    );
  }
  return tail;
}

/** A joint configuration is treated as if it had already been left. */
function changeMembers(membership: Membership, entry: Entry): void {
  const logged = loggedChangeOf(entry);
  const isLearner = new Map(membership.list().map((member) => [member.id, member.isLearner]));
  for (const { type, nodeId } of logged.changes) {
    if (type === "removeNode") isLearner.delete(nodeId);
    else if (type !== "updateNode") isLearner.set(nodeId, type === "addLearnerNode");
  }
  const ids = [...isLearner.keys()];
  const voters = ids.filter((id) => isLearner.get(id) === false);
  const learners = ids.filter((id) => isLearner.get(id) === true);
  applyMemberChange(membership, logged, { voters, learners, votersOutgoing: [], learnersNext: [], autoLeave: false });
}

function rowsOf(state: ReplicatedState, entry: Entry): readonly BucketRow[] {
  if (entry.type !== "normal" || entry.data.length === 0) return [];
  try {
    const applying = applyRequest(state, InternalRaftRequest.decode(entry.data), entry.index);
    if ("rows" in applying) return applying.rows;
    let step = applying.next();
    while (step.done !== true) step = applying.next();
    return step.value.rows;
  } catch (error) {
    // A rejected request changes nothing, as on a running member.
    if ([MvccError, LeaseError, AuthError, EtcdServerError].some((type) => error instanceof type)) return [];
    throw error;
  }
}
