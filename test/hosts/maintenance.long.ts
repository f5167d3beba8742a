// `triarch host maintenance` on three servers and an agent: the drain, the leadership, and the guard of the quorum.
import t from "tap";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { startLoopbackCluster } from "./loopback-cluster.ts";
import { healthy } from "./servers.ts";
import { patienceMs } from "./test-host.ts";

const options = { timeout: 850_000, skip: await needsKubectl() };
t.setTimeout(options.timeout);

t.test("maintenance", options, async (t) => {
  const { s1, s2, s3 } = await startLoopbackCluster(t, "127.0.98", ["--worker"]);
  const maintenance = (...args: string[]) => s1.try("host", "maintenance", ...args);
  const field = (object: string, path: string) => s1.kubectl("get", object, "-o", `jsonpath={${path}}`);
  const nodesOfPods = async (): Promise<string[]> => (await field("pods", ".items[*].spec.nodeName")).split(" ");
  const leader = async () => (await s1.status()).members.find(({ role }) => role === "leader")?.name;
  await healthy(s1, 3);
  await s1.kubectl("create", "deployment", "web", "--image=x", "--replicas=8");
  await s1.kubectl("rollout", "status", "deployment/web");
  t.match(await maintenance("nobody", "on"), { exitCode: 1, stderr: "there is no host nobody" });

  await t.test("a disruption budget holds up the drain, which survives the loss of the leader", async (t) => {
    t.ok((await nodesOfPods()).includes("a1"));
    await s1.triarch("move-leader", "s3");
    await s1.kubectl("create", "poddisruptionbudget", "web", "--selector=app=web", "--min-available=8");
    t.match(await maintenance("a1", "on", "--timeout", "10s"), { exitCode: 1, stderr: /not drained.*default\/web-/ });
    t.match((await s1.status()).problems.join("\n"), "a1 is in maintenance, and not drained yet");
    await s3.crash();
    await until("the budget to go", patienceMs, () => s1.kubectl("delete", "pdb", "web", "--ignore-not-found"));
    await s1.kubectl("wait", "host/a1", "--for=jsonpath={.status.maintenance}=Drained", "--timeout=100s");
    t.notOk((await nodesOfPods()).includes("a1"), "no command was needed");
    t.match(await maintenance("a1", "off"), { exitCode: 0 });
    t.equal(await field("node/a1", ".spec.unschedulable"), "");
  });

  await t.test("it is rejected while another voter is down", async (t) => {
    t.match(await maintenance("s2", "on"), { exitCode: 1, stderr: /1 of 3 voters would remain.*not ready: s3/ });
    t.equal(await field("node/s2", ".spec.unschedulable"), "");
    t.equal(await field("cluster/default", ".spec.operations.maintenance"), "", "the request is withdrawn");
    await s3.start("server");
    await healthy(s1, 3);
  });

  await t.test("a leader hands over, and no second voter follows it", async (t) => {
    await s1.triarch("move-leader", "s2");
    await s1.kubectl("cordon", "s2");
    t.match(await maintenance("s2", "on"), { exitCode: 0, stdout: "may be turned off" });
    t.match(await leader(), /^s[13]$/);
    t.notOk((await nodesOfPods()).includes("s2"));
    t.match(await maintenance("s2", "on"), { exitCode: 0 }, "it can be repeated");
    t.match(await maintenance("s3", "on"), { exitCode: 1, stderr: "in maintenance: s2" });
    t.match(await s1.try("upgrade"), { exitCode: 1, stderr: "s2 is in maintenance" });
    await s2.stop();
    await s2.start("server");
    t.equal(await field("host/s2", ".status.maintenance"), "Drained", "it outlasts a restart");
    t.match(await maintenance("s2", "off"), { exitCode: 0 });
    t.equal(await field("node/s2", ".spec.unschedulable"), "true", "an earlier cordon stays");
    await healthy(s1, 3);
  });
});
