import t from "tap";
import { seededRng, utf8, type Rng } from "@triarch/base";
import { openMvccStore, type MvccStore, type RowBackend, type SavedIndex } from "../src/index.ts";
import { compactFully, fixture, Leases, pause, text, type Fixture } from "./support.ts";

const leaseIds = [1n, -1n, 2n ** 63n - 1n, -(2n ** 63n), 2n ** 32n];
const everything = { key: new Uint8Array(1), rangeEnd: new Uint8Array(1) };

function randomKey(rng: Rng, keys: number): Uint8Array {
  const number = rng.int(keys);
  if (number === 0) return new Uint8Array(9_000).fill(0xff);
  return Uint8Array.of(...utf8(`/registry/${number % 7}/`), number % 256, ...utf8(String(number)));
}

function writeRandomly({ store, apply }: Fixture, rng: Rng, keys: number, count: number): void {
  for (let i = 0; i < count; i++) {
    const [key, other] = [randomKey(rng, keys), randomKey(rng, keys)];
    const put = { key, value: new Uint8Array(rng.int(300)), lease: leaseIds[rng.int(2 * leaseIds.length)] ?? 0n };
    const kind = rng.int(10);
    if (kind < 2) apply(store.deleteRange({ key }));
    else if (kind < 4 && String(key) !== String(other))
      apply(store.txn({ success: [{ requestDeleteRange: { key: other } }, { requestPut: put }] }));
    else apply(store.put(put));
  }
}

async function reopen(backend: RowBackend, compactRevision: number, savedIndex?: SavedIndex) {
  const leases = new Leases();
  for (const id of leaseIds) leases.granted.add(id);
  const compacted = { scheduledCompactRevision: compactRevision, finishedCompactRevision: compactRevision };
  return { leases, store: await openMvccStore({ backend, leases, pause, savedIndex, ...compacted }) };
}

/** Ends with a compaction, which shows every row that the index knows and its size. */
async function observe({ store, leases }: { store: MvccStore; leases: Leases }) {
  const oldest = Math.max(store.compactRevision, 1);
  const revisions = [0, 1, 2, 3].map((third) => oldest + Math.floor((third * (store.revision - oldest)) / 3));
  const seen = {
    counts: [store.revision, store.keyCount, store.sizeBytes],
    states: revisions.map((revision) => store.range({ ...everything, revision }).kvs.map(text)),
    keys: store.range({ ...everything, keysOnly: true }).kvs.map(text),
    leases: [...leases.keys].map(String).sort(),
    hash: await store.hashKv(0),
  };
  store.compact(store.revision);
  const deletes: string[] = [];
  for (let step = store.compactionStep(); step !== undefined; step = store.compactionStep())
    deletes.push(...step.deletes.map(String));
  return { ...seen, deletes, sizeAfterwards: store.sizeBytes };
}

t.test("a saved index and the later rows give the store that all rows give", async (t) => {
  let chunksMax = 0;
  for (let seed = 1; seed <= 12; seed++) {
    const rng = seededRng(seed);
    const [keys, writes] = seed % 4 === 0 ? [4_000, 9_000] : [40, 400];
    const live = await fixture();
    for (const id of leaseIds) live.leases.granted.add(id);
    const { store, backend } = live;
    writeRandomly(live, rng, keys, writes);
    if (seed % 3 > 0) {
      store.compact(2 + rng.int(store.revision >> 1));
      compactFully(store, backend);
    }
    const atStart = { revision: store.revision, count: backend.size, sizeBytes: store.sizeBytes };
    const steps = store.indexChunks((key) => live.leases.keys.get(key) ?? 0n);
    const chunks: Uint8Array[] = [];
    writeRandomly(live, rng, keys, 30);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) {
      chunks.push(step.value);
      writeRandomly(live, rng, keys, 30);
    }
    chunksMax = Math.max(chunksMax, chunks.length);
    t.strictSame(step.value, atStart, `seed ${seed}: it describes the rows at its start`);
    const fromRows = await observe(await reopen(backend, store.compactRevision));
    const fromSaved = await observe(await reopen(backend, store.compactRevision, { ...atStart, chunks }));
    t.equal(stringOf(fromSaved), stringOf(fromRows), `seed ${seed}: the stores are equal`);
  }
  t.ok(chunksMax > 1, "writes fell between chunks");
});

function stringOf(value: unknown): string {
  return JSON.stringify(value, undefined, 1);
}

t.test("the rows that it describes are not requested, and a gap after it is found", async (t) => {
  const { store, backend, apply } = await fixture();
  const put = (key: string) => store.put({ key: utf8(key), value: utf8("v") });
  apply(put("a"));
  const saved = { revision: store.revision, chunks: [...store.indexChunks(() => 0n)] };
  put("lost");
  apply(put("b"));
  let requested: Uint8Array | undefined;
  const rows = (from?: Uint8Array) => {
    requested = from;
    return backend.rows();
  };
  await t.rejects(
    reopen({ getSync: (key) => backend.getSync(key), rows, reportDamage: Error }, -1, saved),
    /no row between revisions 2 and 4/,
  );
  t.equal(requested?.[7], 3);
});
