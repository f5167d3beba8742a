// Implements the access that an extension has to its member.
import { emptyBytes, utf8 } from "@triarch/base";
import { CompareResult, CompareTarget } from "@triarch/etcd-proto";
import type { Platform } from "@triarch/platform";
import type { ReplicatedState } from "../server/applier.ts";
import type { Consensus } from "../server/consensus.ts";
import type { EtcdServer } from "../server/etcd-server.ts";
import type { Maintenance } from "../server/maintenance.ts";
import { verifyInWorker } from "../snapshot/verify-snapshot.ts";
import type { MemberAccess, VerifiableSnapshot } from "./extension.ts";

export interface MemberParts {
  readonly name: string;
  readonly clusterId: bigint;
  readonly scratchDir: string;
  readonly state: ReplicatedState;
  readonly consensus: Consensus;
  readonly maintenance: Maintenance;
  readonly server: EtcdServer;
  /** The term of the last entry that this member has applied. */
  readonly appliedTerm: () => number;
}

const everyKey = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

export function memberAccessOf(platform: Platform, parts: MemberParts): MemberAccess {
  const { name, clusterId, scratchDir, state, consensus, maintenance, server, appliedTerm } = parts;
  return {
    member: name,
    storeId: clusterId.toString(16),
    scratchDir,
    revision: () => state.mvcc.revision,
    liveBytes: () => maintenance.liveBytes(),
    leader: () => {
      if (appliedTerm() < consensus.term) return undefined;
      return consensus.isLeader ? name : state.membership.get(consensus.leader)?.name;
    },
    voters: () => state.membership.list().flatMap((member) => (member.isLearner ? [] : [member.name])),
    onLeaderChange: (handler) => followLeader(parts, handler),
    readBarrier: async () => void (await server.readBarrier()),
    read: (key) => state.mvcc.range({ key: utf8(key), rangeEnd: emptyBytes }).kvs[0],
    write: async (values, unchanged) => {
      const compare = [...unchanged].map(([key, modRevision]) => ({
        key: utf8(key),
        target: CompareTarget.mod,
        result: CompareResult.equal,
        modRevision,
      }));
      const success = [...values].map(([key, value]) => ({ requestPut: { key: utf8(key), value } }));
      return (await server.txn({ compare, success })).succeeded;
    },
    watch: (startRevision, sink) =>
      server.watch(
        { ...everyKey, startRevision, prevKv: false },
        {
          onEvents: (events) => sink.onEvents(events),
          onCompacted: () => sink.onCompacted(),
          onProgress: () => undefined,
          onStopped: () => undefined,
        },
      ),
    leaseTtlSeconds: (id) => state.lessor.grantedSeconds(id),
    snapshot: () => verifiableSnapshot(platform, parts),
  };
}

/** Calls the handler when Raft's leader changes, and again when this member has caught up with the new one. */
function followLeader({ consensus, server }: MemberParts, handler: () => void): () => void {
  let isSubscribed = true;
  const notify = (): void => {
    if (isSubscribed) handler();
  };
  const unsubscribe = consensus.onLeaderChange(({ leader }) => {
    notify();
    if (leader !== 0n) void server.readBarrier().then(notify, notify);
  });
  return () => {
    isSubscribed = false;
    unsubscribe();
  };
}

async function verifiableSnapshot(
  platform: Platform,
  { state, maintenance }: MemberParts,
): Promise<VerifiableSnapshot> {
  const hashing = state.mvcc.hashKv(0);
  hashing.catch(() => undefined); // `verify` reports it.
  const { sizeBytes, chunks } = await maintenance.snapshot(state.mvcc.revision);
  return {
    sizeBytes,
    chunks,
    verify: async (file, scratchDir, signal) => {
      const { hash, hashRevision: revision, compactRevision } = await hashing;
      const verified = await verifyInWorker(platform, { file, scratchDir, revision, compactRevision }, signal);
      if (verified.hash === hash) return verified;
      throw new Error(
        `the snapshot differs from the store at revision ${revision} (hash ${verified.hash}, not ${hash}) and was ` +
          "discarded; compare the members with etcdctl endpoint hashkv --cluster",
      );
    },
    [Symbol.asyncDispose]: async () => void (await chunks.return?.()),
  };
}
