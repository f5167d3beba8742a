import { seededRng, utf8 } from "@triarch/base";
import t from "tap";
import { compactFully, fixture } from "./support.ts";

t.test("sizeBytes is the size of the stored rows after any writes, compactions and reloads", async (t) => {
  const { store, backend, apply } = await fixture();
  const rng = seededRng(1);
  const key = (): Uint8Array => utf8(`k${rng.int(6)}`);
  const put = () => ({ key: key(), value: new Uint8Array(rng.int(300)) });
  for (let round = 0; round < 40; round++) {
    // Every tenth round has more revisions of a key than one compaction step deletes.
    for (let left = round % 10 === 0 ? 8_000 : 20; left > 0; left--) {
      if (rng.int(4) === 0) apply(store.deleteRange({ key: key() }));
      else apply(store.put(put()));
    }
    store.compact(store.revision - rng.int(5));
    compactFully(store, backend);
    let storedBytes = 0;
    for await (const rows of backend.rows()) for (const row of rows) storedBytes += row.key.length + row.value.length;
    t.equal(store.sizeBytes, storedBytes);
    if (round % 3 === 0) await store.reload({ backend, finishedCompactRevision: store.compactRevision });
    t.equal(store.sizeBytes, storedBytes);
  }
});
