import t from "tap";
import { onlyCopyError } from "../src/commands/only-copy.ts";

const context = { root: "/data", startCommand: "server", pools: [] };
const standby = { claim: "shop/db", path: "/data/local-path/.standby/pvc-1" };
const volume = { claim: "shop/uploads", path: "/data/local-path/pvc-2" };

t.test("standbys are not called the only copy, and a volume is", async (t) => {
  const { message } = onlyCopyError([standby], context);
  t.match(message, /directory has:\n {2}a standby of claim shop\/db in .*\nA standby may be deleted if/);
  t.match(onlyCopyError([volume], context).message, /the only copy of:\n {2}claim shop\/uploads in /);
  t.match(onlyCopyError([volume, standby], context).message, /the only copy of:[^]*a standby of claim shop\/db/);
});
