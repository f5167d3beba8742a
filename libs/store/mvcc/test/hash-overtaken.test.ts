import { utf8 } from "@triarch/base";
import t from "tap";
import { MvccError } from "../src/index.ts";
import { compactFully, fixture } from "./support.ts";

const histories = ["+a +b +a +b -a +a", "+a +a -a +a -a +b"];

t.test("a HashKV that a compaction overtakes is right or rejected, for every pair of revisions", async (t) => {
  const outcomes = new Set<string>();
  for (const history of histories) {
    for (let revision = 3; revision <= 7; revision++) {
      for (let compactAt = 4; compactAt <= 7; compactAt++) {
        const { store, backend, apply } = await fixture();
        for (const [operation, name = ""] of history.split(" ")) {
          if (operation === "+") apply(store.put({ key: utf8(name) }));
          else apply(store.deleteRange({ key: utf8(name) }));
        }
        store.compact(3);
        compactFully(store, backend);
        const expected = await store.hashKv(revision);
        const begun = store.hashKv(revision);
        store.compact(compactAt);
        compactFully(store, backend);
        const result = await begun.catch((error: unknown) => error);
        outcomes.add(result instanceof MvccError ? result.failure.code : "hash");
        if (!(result instanceof MvccError)) t.strictSame(result, expected, `${history}: ${revision}, ${compactAt}`);
      }
    }
  }
  t.strictSame([...outcomes].sort(), ["compacted", "hash"]);
});

t.test("a HashKV that a snapshot install overtakes is rejected", async (t) => {
  const { store, backend, apply } = await fixture();
  apply(store.put({ key: utf8("a") }));
  const installed = Promise.withResolvers<void>();
  const slow = {
    getSync: (key: Uint8Array) => backend.getSync(key),
    reportDamage: (detail: string) => backend.reportDamage(detail),
    async *rows() {
      if (store.rows.backend === slow) await installed.promise;
      yield* backend.rows();
    },
  };
  await store.reload({ backend: slow });
  const begun = store.hashKv(0);
  await store.reload({ backend });
  installed.resolve();
  await t.rejects(begun, new MvccError({ code: "reloaded" }));
});
