import t from "tap";
import { firingNotice, updateNotice } from "../../src/notify/notice-text.ts";

const origin = { cluster: "c1", server: "s3" };
const cause = { code: "member", message: "s2 is unreachable: request timed out", remedy: "start it" } as const;
const outage = { code: "workloadDown", message: "StatefulSet shop/db is down, because its pod is on s2" } as const;
const standby = {
  code: "volumePromotable",
  message: "claim shop/data can start without s2",
  remedy: "promote",
} as const;

t.test("a lost machine's notice names the stopped workload, and first the remedy that starts it", async (t) => {
  const present = [{ sinceMs: 0, problems: [cause, outage, standby] }];
  const { title, text } = firingNotice(origin, present, 0);
  t.equal(title, "[triarch c1] s2 is unreachable: request timed out; StatefulSet shop/db is down");
  t.same(text.match(/^Remedy: .*/gm), ["Remedy: promote", "Remedy: start it"]);
  t.match(updateNotice(origin, { ended: [], present }, 0).title, /still: s2 is .*; StatefulSet shop\/db is down$/);
});

t.test("a title names no outage twice, and none that there is not", async (t) => {
  const titleOf = (...problems: (typeof cause | typeof outage)[]) =>
    firingNotice(origin, [{ sinceMs: 0, problems }], 0).title;
  t.equal(titleOf(cause), `[triarch c1] ${cause.message}`);
  t.equal(titleOf(outage, outage), `[triarch c1] ${outage.message}`);
});
