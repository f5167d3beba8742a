import type { Platform } from "@triarch/platform";
import { clientAuth } from "./auth/client-auth.ts";
import { clusterCaller } from "./auth/caller.ts";
import { Membership } from "./members/membership.ts";
import { Removal } from "./members/removal.ts";
import { IndexSaver, unsavedBytesMin } from "./saved-index/index-saver.ts";
import { AppliedWaiter } from "./server/applied-waiter.ts";
import { CompactionRunner } from "./server/compaction-runner.ts";
import type { MemberDatabase } from "./server/database.ts";
import { DiskHealth } from "./server/disk-health.ts";
import { Flusher } from "./server/flusher.ts";
import { LeaderWaiter } from "./server/leader-waiter.ts";
import { requestTimeoutMs } from "./server/limits.ts";
import { PeerCalls } from "./server/peer-calls.ts";
import { PendingProposals } from "./server/pending-proposals.ts";
import { Gate } from "./server/reads.ts";
import { StateMachine } from "./server/state-machine.ts";
import { measureCommits } from "./server/store-metrics.ts";
import { Watches } from "./server/watches.ts";
import type { Identity } from "./members/identity.ts";
import type { MemberOptions } from "./start-store.ts";

/** The parts of a member that are built before it contacts any peer. */
export type Local = Awaited<ReturnType<typeof openLocal>>;

/** Rebuilds the in-memory state from the database and creates the components that maintain it. */
export async function openLocal(
  platform: Platform,
  options: MemberOptions,
  { memberId }: Identity,
  database: MemberDatabase,
  fatal: (error: unknown) => void,
) {
  const clock = options.clock ?? platform.clock;
  const timeoutMs = options.requestTimeoutMs ?? requestTimeoutMs;
  const joins = options.join === true;
  const initial = joins ? new Membership() : Membership.initial(options.initialMembers, options.clusterToken);
  const state = await database.load(clock, initial, memberId, { joins, usesSavedIndex: true });
  const position = database.position(state.mvcc.revision);
  const flusher = new Flusher(platform, {
    target: measureCommits({ write: (rows, to) => database.level.write(rows, to) }, options.registry),
    durable: position,
    onFlushed: ({ revision }) => state.mvcc.persisted(revision),
    onFailed: fatal,
  });
  const pending = new PendingProposals({ clock, timeoutMs });
  const applied = new AppliedWaiter({ clock, timeoutMs });
  const watches = new Watches(state.mvcc, fatal);
  const compactions = new CompactionRunner(state.mvcc, (rows) => machine.addRows(rows), fatal);
  const onCompacted = (): void => compactions.start();
  const untrusted = Promise.withResolvers<number>();
  const onCorruptAlarm = (id: bigint, index: number): void => {
    if (id === memberId) untrusted.resolve(index);
  };
  const machine: StateMachine = new StateMachine({
    state,
    position,
    flusher,
    pending,
    applied,
    onCompacted,
    onCorruptAlarm,
    onFailed: fatal,
    onWatchersBehind: () => watches.work(),
  });
  const removal = new Removal(platform, { memberId, end: fatal });
  const leader = new LeaderWaiter(clock);
  const gate = new Gate();
  const peerCalls = new PeerCalls();
  const tokens = options.authTokens ?? { kind: "simple" };
  return {
    cluster: clusterCaller(state.auth),
    clientAuth: clientAuth(platform, { auth: state.auth, applied, clock, tokens, bcryptCost: options.bcryptCost }),
    clock,
    timeoutMs,
    database,
    disk: new DiskHealth(clock),
    state,
    flusher,
    pending,
    applied,
    watches,
    compactions,
    machine,
    indexSaver: new IndexSaver(platform, {
      database,
      machine,
      flusher,
      clock,
      logger: options.logger,
      unsavedBytesMin: options.unsavedBytesMin ?? unsavedBytesMin,
    }),
    leader,
    gate,
    peerCalls,
    removal,
    /** Resolves with the log index of a CORRUPT alarm raised against this member. */
    untrusted: untrusted.promise,
  };
}
