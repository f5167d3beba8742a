import t from "tap";
import { planRemoval } from "../src/host/plan-removal.ts";
import type { HostView } from "../src/model/plan.ts";

function next(desired: object, observed: object): string {
  const view = {
    desired: { name: "h", role: "agent", membership: { kind: "none" }, mustConfirm: false, ...desired },
    observed: { hasStoppedPods: false, groups: { node: "absent" }, peers: [], ...observed },
  };
  const plan = planRemoval(view as unknown as HostView);
  return plan === undefined ? "goes on" : (plan.actions[0]?.kind ?? plan.state.kind);
}

t.test("a removed agent stops its kubelet and then its pods, and runs none until a server serves it", async (t) => {
  t.equal(next({}, { isRemoved: true, groups: { node: "running" } }), "stop");
  t.equal(next({}, { isRemoved: true }), "stop-pods");
  t.equal(next({}, { isRemoved: true, hasStoppedPods: true }), "blocked");
  t.equal(next({}, { hasStoppedPods: true }), "blocked", "no server responds");
  t.equal(next({}, { hasStoppedPods: true, peers: [{ hasQuorum: true }] }), "goes on");
});

t.test("silence, a join in progress and one server's word against another's stop no pod", async (t) => {
  t.equal(next({}, {}), "goes on");
  t.equal(next({ mustConfirm: true }, { isRemoved: true }), "goes on");
  t.equal(next({}, { isRemoved: true, peers: [{ hasQuorum: true }] }), "goes on");
});

t.test("a removed server stops its pods before it exits", async (t) => {
  for (const cause of ["member removed", "superseded"]) {
    const server = { role: "server", membership: { kind: "removed", cause } };
    t.equal(next(server, {}), "stop-pods");
    t.equal(next(server, { hasStoppedPods: true }), "goes on");
    t.equal(next(server, { hasStoppedPods: undefined }), "goes on", "in a local cluster it has none");
  }
});
