import t from "tap";
import type { Deployment, Pod } from "@triarch/apimachinery";
import { currentReadyCondition, exampleStateOf, isInRun } from "@triarch/host";

const at = (time: string) => `2026-01-01T${time}Z`;
const run = { startedAtMs: Date.parse(at("12:00:00.500")), nowMs: Date.parse(at("12:00:09")) };

t.test("a time counts only between the start of the run and now", async (t) => {
  const times = ["11:59:59", "12:00:00.400000", "12:00:00", "12:00:00.600000", "12:00:09", "13:00:00"];
  t.strictSame(
    times.map((time) => isInRun(at(time), run)),
    [false, false, true, true, true, false],
  );
  const node = (time: string) => ({
    status: { conditions: [{ type: "Ready", status: "True", lastHeartbeatTime: at(time) }] },
  });
  t.equal(currentReadyCondition(node("11:00:00"), run), undefined);
  t.equal(currentReadyCondition(node("12:00:03"), run)?.status, "True");
});

t.test("a restored status does not make the example count as available", async (t) => {
  const deployment = { spec: { replicas: 3 }, status: { availableReplicas: 3 } } as Deployment;
  const pod = (nodeName: string, startedAt: string) =>
    ({
      spec: { nodeName, containers: [] },
      status: {
        conditions: [{ type: "Ready", status: "True" }],
        containerStatuses: [{ state: { running: { startedAt: at(startedAt) } } }],
      },
    }) as unknown as Pod;
  const stateOf = (...pods: Pod[]) => exampleStateOf(deployment, pods, { workers: ["w1", "w2"], run });
  const [restored, started] = [pod("w2", "11:00:00"), pod("w1", "12:00:05")];
  t.strictSame(stateOf(restored, restored, restored), { wanted: 3, available: 0 });
  t.strictSame(stateOf(started, started, restored), { wanted: 3, available: 2 });
  t.strictSame(stateOf(started, started, started), { wanted: 3, available: 3 });
  t.strictSame(stateOf(started, started, pod("w3", "11:00:00")), { wanted: 2, available: 2 }, "a worker that is gone");
});
