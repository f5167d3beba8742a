import t from "tap";
import { labelsFlag, taintsFlag } from "../src/node/registration-flags.ts";

t.test("labels and taints are parsed, or rejected with their syntax", async (t) => {
  t.strictSame(labelsFlag("a/b=c,d="), { "a/b": "c", d: "" });
  t.strictSame(taintsFlag("a=b:NoSchedule,c:NoExecute"), [
    { key: "a", value: "b", effect: "NoSchedule" },
    { key: "c", effect: "NoExecute" },
  ]);
  t.throws(() => labelsFlag("a"), /KEY=VALUE/);
  t.throws(() => taintsFlag("a=b:Never"), /EFFECT/);
});
