import t from "tap";
import { Registry } from "@triarch/telemetry";
import { CallMetrics } from "../src/call-metrics.ts";
import { grpcCodes } from "../src/status.ts";

const range = "/etcdserverpb.KV/Range";
const labels = 'grpc_service="etcdserverpb.KV",grpc_method="Range",grpc_type="unary"';

function newMetrics() {
  const registry = new Registry();
  const calls = new CallMetrics(registry, new Map([[range, { kind: "unary" }]]));
  return { registry, calls, lines: async () => (await registry.metrics()).split("\n") };
}

t.test("calls are counted by method and status, with the registry's labels", async (t) => {
  const { registry, calls, lines } = newMetrics();
  registry.setDefaultLabels({ component: "store" });
  for (let call = 0; call < 4; call++) calls.started(range);
  calls.finished(range, grpcCodes.ok, 0.001);
  calls.finished(range, grpcCodes.ok, 0.25);
  calls.finished(range, grpcCodes.deadlineExceeded, 8);
  const found = await lines();
  for (const line of [
    `grpc_server_started_total{${labels},component="store"} 4`,
    `grpc_server_handled_total{${labels},grpc_code="OK",component="store"} 2`,
    `grpc_server_handled_total{${labels},grpc_code="DeadlineExceeded",component="store"} 1`,
    `grpc_server_handling_seconds_bucket{${labels},component="store",le="0.001"} 1`,
    `grpc_server_handling_seconds_bucket{${labels},component="store",le="7"} 2`,
    `grpc_server_handling_seconds_count{${labels},component="store"} 3`,
  ]) {
    t.ok(found.includes(line), line);
  }
});

t.test("paths that are not served share one series", async (t) => {
  const { calls, lines } = newMetrics();
  calls.started("/a/b");
  calls.started("/c/d");
  t.same(
    (await lines()).filter((line) => line.startsWith("grpc_")),
    ['grpc_server_started_total{grpc_service="unknown",grpc_method="unknown",grpc_type="unknown"} 2'],
  );
});
