import { utf8 } from "@triarch/base";
import { openMvccStore } from "@triarch/mvcc";
import { systemPlatform as platform } from "@triarch/platform";
import t from "tap";
import { type LevelStoreError, openLevelStore } from "../src/index.ts";
import { temporaryDirectory } from "./support.ts";

t.test("a row that the store's index has and the disk lacks is damage", async (t) => {
  const directory = await temporaryDirectory();
  const level = await openLevelStore({ directory: directory.path }, { platform });
  const reported: LevelStoreError[] = [];
  level.onDamaged = (error) => void reported.push(error);
  const leases = { has: () => false, attach: () => undefined, detach: () => undefined };
  const store = await openMvccStore({ backend: level.keyRows, leases, pause: async () => undefined });
  const key = utf8("a");
  const { rows } = store.put({ key, value: utf8("1") });
  await level.write(rows.map((row) => ({ bucket: "key", ...row })));
  store.persisted(store.revision);
  t.equal(store.range({ key }).kvs.length, 1);

  await level.write(rows.map((row) => ({ bucket: "key", key: row.key, value: undefined })));
  const damage = { failure: { code: "damaged" }, message: /the row of revision 2\/0 is missing/ };
  t.throws(() => store.range({ key }), damage);
  t.match(reported, [damage]);
  await level.close();
  await directory.remove();
});
