import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import type { ContainerRecord } from "@triarch/cri";
import { OomKills } from "../src/pods/oom-kills.ts";

const exited = (id: string, exitCode: number, reason = "Error") =>
  ({ id, name: "main", state: { kind: "exited", exitCode, reason } }) as ContainerRecord;

function setUp(pod: Pod = {}) {
  const cgroup = { kills: 0 };
  const kills = new OomKills({ oomKills: async () => cgroup.kills });
  const reasonOf = async (record: ContainerRecord) => {
    const { state } = await kills.correct(pod, record);
    return state.kind === "exited" ? state.reason : undefined;
  };
  return { cgroup, kills, reasonOf };
}

t.test("a kill in the pod's cgroup explains one SIGKILL, also after the cgroup is gone", async (t) => {
  const { cgroup, reasonOf } = setUp();
  t.equal(await reasonOf(exited("a", 137)), "Error");
  cgroup.kills = 2;
  t.equal(await reasonOf(exited("a", 137)), "Error", "an earlier exit keeps its reason");
  t.equal(await reasonOf(exited("b", 1)), "Error");
  t.equal(await reasonOf(exited("c", 137)), "OOMKilled");
  t.equal(await reasonOf(exited("d", 137)), "Error");
  cgroup.kills = 0;
  t.equal(await reasonOf(exited("c", 137)), "OOMKilled");
});

t.test("a kill that the runtime reported is not counted again", async (t) => {
  const { cgroup, reasonOf } = setUp();
  t.equal(await reasonOf(exited("a", 137, "OOMKilled")), "OOMKilled", "cgroup v1 counts nothing");
  cgroup.kills = 1;
  t.equal(await reasonOf(exited("b", 137, "OOMKilled")), "OOMKilled");
  t.equal(await reasonOf(exited("c", 137)), "Error");
});

t.test("the kubelet's own SIGKILL is no OOM kill", async (t) => {
  const { cgroup, kills, reasonOf } = setUp();
  cgroup.kills = 1;
  kills.stopping([{ id: "a", state: { kind: "running" } } as ContainerRecord]);
  t.equal(await reasonOf(exited("a", 137)), "Error");
});

t.test("a restarted kubelet keeps the reported reasons", async (t) => {
  const exit = (id: string, reason: string) => ({
    terminated: { exitCode: 137, containerID: `docker://${id}`, reason },
  });
  const required = { ready: false, restartCount: 1, image: "", imageID: "" };
  const status = { ...required, name: "main", state: exit("b", "Error"), lastState: exit("a", "OOMKilled") };
  const { cgroup, reasonOf } = setUp({ status: { containerStatuses: [status] } });
  cgroup.kills = 1;
  t.equal(await reasonOf(exited("b", 137)), "Error");
  t.equal(await reasonOf(exited("a", 137)), "OOMKilled");
});
