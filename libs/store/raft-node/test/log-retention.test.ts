// How many entries are kept in memory and on disk, by count and by bytes, including entries replayed after a restart.
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { emptyConfState, type Entry, MemoryStorage } from "@triarch/raft";
import { FakeClock } from "@triarch/test-support";
import { createWal, nodeWalDisk, openWal, type Wal } from "@triarch/wal";
import { defaultLimits } from "../src/limits.ts";
import { LogRetention, staleEntryMs } from "../src/node/log-retention.ts";
import { replicatedIndex } from "../src/node/replicated-index.ts";
import type { RaftNodeLimits } from "../src/types.ts";

const snapshot = { index: 3, term: 1, confState: { ...emptyConfState, voters: [1n, 2n, 3n] } };
const metadata = { clusterId: 7n, memberId: 1n };

class Log {
  readonly storage = new MemoryStorage();
  readonly clock = new FakeClock();
  readonly wal: Wal;
  readonly #retention: LogRetention;

  constructor(wal: Wal, limits: Partial<RaftNodeLimits>, found: readonly Entry[] = []) {
    this.wal = wal;
    this.storage.applySnapshot({ ...snapshot, data: new Uint8Array() });
    this.storage.append(found);
    this.#retention = new LogRetention({
      storage: this.storage,
      wal,
      limits: { ...defaultLimits, ...limits },
      snapshot,
      clock: this.clock,
      onFailed: (error) => t.fail(String(error)),
    });
  }

  /** Appends entries that the state machine makes durable immediately. */
  async add(count: number, sizeBytes: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const entry = { term: 1, index: this.storage.lastIndex() + 1, type: "normal", data: new Uint8Array(sizeBytes) };
      await this.wal.append({ entries: [entry as Entry], sync: true });
      this.storage.append([entry as Entry]);
      this.#retention.appended([entry as Entry]);
      await this.#retention.work(entry.index, false);
    }
    await this.#retention.idle();
  }

  releaseStale(replicated = this.storage.lastIndex()): void {
    this.#retention.releaseStale(() => replicated);
  }

  get kept(): number {
    return this.storage.lastIndex() + 1 - this.storage.firstIndex();
  }
}

t.test("a few large entries are compacted by size, long before there are a thousand", async (t) => {
  const disk = nodeWalDisk(t.testdir({}), { platform });
  const wal = await createWal({ disk, metadata, snapshot, segmentSizeBytes: 1 << 20 });
  const log = new Log(wal, { catchUpBytesMax: 2_000_000, compactEveryBytes: 1_000_000 });
  await log.add(200, 100_000);
  t.ok(log.kept >= 20 && log.kept <= 31, `${log.kept} entries of 100 kB are kept`);
  t.ok(wal.segmentCount <= 6, `${wal.segmentCount} segments of 1 MiB are on the disk`);
  await wal.close();
});

t.test("many small entries are compacted by their number", async (t) => {
  const wal = await createWal({ disk: nodeWalDisk(t.testdir({}), { platform }), metadata, snapshot });
  const log = new Log(wal, { catchUpEntries: 100, compactEveryEntries: 50 });
  await log.add(400, 10);
  t.ok(log.kept >= 100 && log.kept <= 150, `${log.kept} entries are kept`);
  await wal.close();
});

t.test("entries that a restart found count, too", async (t) => {
  const dir = t.testdir({});
  const wal = await createWal({ disk: nodeWalDisk(dir, { platform }), metadata, snapshot });
  const limits = { catchUpBytesMax: 2_000_000, compactEveryBytes: 1_000_000 };
  await new Log(wal, limits).add(25, 100_000);
  await wal.close();
  const opened = await openWal({ disk: nodeWalDisk(dir, { platform }), metadata });
  const log = new Log(opened.wal, limits, opened.replay.entries);
  t.equal(log.kept, 25);
  await log.add(11, 100_000);
  t.ok(log.kept <= 31, `${log.kept} entries of 100 kB are kept`);
  await opened.wal.close();
});

t.test("the entries of a burst leave memory once they are old and no peer misses them", async (t) => {
  const wal = await createWal({ disk: nodeWalDisk(t.testdir({}), { platform }), metadata, snapshot });
  const log = new Log(wal, { compactEveryEntries: 10 });
  await log.add(40, 100_000);
  log.releaseStale();
  t.equal(log.kept, 40, "fresh entries stay");
  log.clock.advance(staleEntryMs + 1);
  log.releaseStale(snapshot.index + 5);
  t.equal(log.kept, 40, "and so do those that a peer misses");
  log.releaseStale();
  t.equal(log.kept, 11, "the last MiB stays");
  await log.add(20, 100_000);
  t.equal(log.kept, 31, "later compactions work on the shorter log");
  await wal.close();
});

t.test("a peer that is away, or that the leader knows to lag, holds the log", async (t) => {
  const progress = [90, 40, 90].map((match) => ({ match }));
  const leader = { id: 1n, role: "leader", leader: 1n, commit: 90, confState: snapshot.confState, progress };
  const follower = { ...leader, role: "follower", leader: 2n, progress: [] };
  const indexOf = (status: object, away = 0n): number =>
    replicatedIndex(status as never, { isConnected: (id) => id !== 1n && id !== away });
  t.equal(indexOf(leader), 40);
  t.equal(indexOf(follower), 90);
  t.equal(indexOf(follower, 3n), 0);
  t.equal(indexOf({ ...follower, leader: 0n }), 0);
});
