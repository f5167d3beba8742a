// The drills, on installed servers whose pods run on CRI-O.
import t from "tap";
import type { DrillReport } from "@triarch/drill";
import { needsCrio, startCrioServers } from "../hosts/crio-servers.ts";
import { healthy } from "../hosts/servers.ts";
import { needs, needsNamespaces } from "../support/requirements.ts";

const timeout = 2_400_000;
/** The others need zones or a pool, or involve no pod. */
const drills = [
  ...["leader-kill", "follower-kill", "leader-hang", "follower-hang", "leader-partition", "leader-partition-one-way"],
  ...["packet-loss", "disk-full", "disk-slow", "quorum-loss", "server-loss", "clock-skew", "control-plane-outage"],
  ...["rolling-restart", "scheduler-kill", "controller-manager-kill", "member-replace"],
  ...["worker-kill", "worker-partition", "machine-loss"],
];

t.setTimeout(timeout);
t.test("drills on CRI-O", { timeout, skip: await needs(needsNamespaces(), needsCrio()) }, async (t) => {
  await using resources = new AsyncDisposableStack();
  const { servers } = await startCrioServers(resources, "--node-failover=10s", "--timing=fast");
  const [first] = servers;
  t.match(await first.kubectl("get", "nodes", "-o", "jsonpath={..containerRuntimeVersion}"), /^(cri-o:\S+ ?){3}$/);
  for (const drill of drills) {
    const { members } = await healthy(first, servers.length);
    // Some drills spare the machine that runs them, and would otherwise not reach the leader.
    const leader = members.find(({ role }) => role === "leader")?.name;
    const runner = servers.find(({ name }) => name !== leader) ?? first;
    const { stdout, stderr } = await runner.tryPatiently("drill", "run", drill, "--yes", "-o", "json");
    const { result, checks } = JSON.parse(stdout || "{}") as Partial<DrillReport>;
    t.equal(result, "passed", drill, { stderr, failed: checks?.filter(({ result }) => result === "failed") });
  }
});
