import t from "tap";
import { type EndpointSlice, lastChangeTriggerTime, timeText } from "@triarch/apimachinery";
import { proxyHealthReport } from "../src/health-report.ts";
import { ProgrammingLatency } from "../src/programming-latency.ts";

t.test("a node that is being deleted fails /healthz, and not /livez", async (t) => {
  const health = { isHealthy: true, lastSyncMs: 1_000, nowMs: 2_000, node: {} };
  t.strictSame(proxyHealthReport("/healthz", health), {
    statusCode: 200,
    body: {
      lastUpdated: "1970-01-01T00:00:01.000Z",
      currentTime: "1970-01-01T00:00:02.000Z",
      healthy: true,
      nodeEligible: true,
    },
  });
  const tainted = { spec: { taints: [{ key: "ToBeDeletedByClusterAutoscaler", effect: "NoSchedule" }] } };
  for (const node of [tainted, { metadata: { deletionTimestamp: timeText(0) } }]) {
    t.equal(proxyHealthReport("/healthz", { ...health, node }).statusCode, 503);
    t.equal(proxyHealthReport("/livez", { ...health, node }).statusCode, 200);
  }
  t.equal(proxyHealthReport("/livez", { ...health, isHealthy: false }).statusCode, 503);
});

t.test("a change is measured once, by the first sync that writes it", async (t) => {
  const slice = (atMs: number): EndpointSlice => ({
    metadata: { annotations: { [lastChangeTriggerTime]: timeText(atMs) } },
    addressType: "IPv4",
    endpoints: [],
  });
  const latency = new ProgrammingLatency(5_000);
  latency.sliceChanged(slice(1_000), undefined);
  latency.sliceChanged(slice(6_000), slice(1_000));
  latency.sliceChanged(slice(6_000), slice(6_000));
  latency.planned(); // This sync fails.
  const written = latency.planned();
  latency.sliceChanged(slice(7_000), slice(6_000));
  t.strictSame(written(8_000), [2]);
  t.strictSame(latency.planned()(10_000), [3]);
});
