// What the kubelet counts about its pods and its runtime.
import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import type { ContainerRecord, ContainerRunState } from "@triarch/cri";
import { createHollowRuntime } from "@triarch/runtime-hollow";
import { Registry } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { KubeletMetrics } from "../src/metrics/kubelet-metrics.ts";

const identity = { uid: "u1", namespace: "default", name: "web" };
const pod: Pod = { metadata: identity, spec: { initContainers: [{ name: "init" }], containers: [{ name: "main" }] } };

function setUp() {
  const clock = new FakeClock(1_000);
  const registry = new Registry();
  return { clock, registry, metrics: new KubeletMetrics(registry, clock) };
}

function record(name: string, state: ContainerRunState): ContainerRecord {
  return { id: name, name, state, pod: identity, sandboxId: "s", attempt: 0, image: "i", imageId: "i", createdAtMs: 0 };
}

const exited = (atMs: number, exitCode: number): ContainerRunState => {
  return { kind: "exited", startedAtMs: atMs, finishedAtMs: atMs, exitCode, reason: "Error" };
};

t.test("starts and exits are counted once, and not again after a restart of the kubelet", async (t) => {
  const { clock, registry, metrics } = setUp();
  const own = metrics.forPod();
  const old = record("init", exited(500, 1));
  clock.advance(3_000);
  own.observe(pod, { phase: "Running" }, [old, record("main", { kind: "running", startedAtMs: 2_000 })]);
  for (let i = 0; i < 2; i++) own.observe(pod, { phase: "Running" }, [old, record("main", exited(2_000, 139))]);
  const text = await registry.metrics();
  t.strictSame(text.match(/^kubelet_(started|terminated)_containers_total.*/gm), [
    'kubelet_started_containers_total{container_type="container"} 1',
    'kubelet_terminated_containers_total{container_type="container",exit_code="139",reason="Error"} 1',
  ]);
  t.match(text, /^kubelet_pod_start_duration_seconds_sum 3$/m);
});

t.test("the series of probes end with their pod", async (t) => {
  const { metrics } = setUp();
  const [first, second] = [metrics.forPod(), metrics.forPod()];
  const observation = { container: "main", kind: "Liveness", result: "failed", seconds: 1 } as const;
  first.probed(pod, observation);
  second.probed({ metadata: { ...identity, uid: "u2" } }, observation);
  t.equal(metrics.probesText().match(/^prober_probe_total.*result="failed"} 1$/gm)?.length, 2);
  t.equal(metrics.probesText().match(/^prober_probe_duration_seconds_count/gm)?.length, 1, "no duplicate series");
  first.close();
  second.close();
  t.equal(metrics.probesText(), "");
});

t.test("calls to the runtime and their failures", async (t) => {
  const { clock, registry, metrics } = setUp();
  const runtime = metrics.measureRuntime(createHollowRuntime({ clock, nodeName: "node" }));
  t.teardown(() => runtime.close());
  t.strictSame(await runtime.listPods(), []);
  await t.rejects(runtime.startContainer("missing"));
  t.strictSame((await registry.metrics()).match(/^kubelet_runtime_operations_errors_total.*/gm), [
    'kubelet_runtime_operations_errors_total{operation_type="list_podsandbox"} 0',
    'kubelet_runtime_operations_errors_total{operation_type="start_container"} 1',
  ]);
});
