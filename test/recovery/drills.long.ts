import t from "tap";
import { scratchCluster } from "./runbook.ts";

t.setTimeout(400_000);
const cluster = await scratchCluster(t, 24_200);
await cluster.up();

for (const drill of ["snapshot-restore", "quorum-recovery"]) {
  t.test(drill, async (t) => {
    const report = await cluster.mustTriarch([
      "drill",
      "run",
      drill,
      "-o",
      "json",
      "--report",
      cluster.file("report.html"),
    ]);
    t.match(JSON.parse(report), { passed: true, lostWrites: 0, catchUpMs: Number });
  });
}
