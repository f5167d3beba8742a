// Upgrades in place: from 0.6.0 under load, and from 0.2.0 and 0.5.0 by a stop of all servers.
import t, { type Test } from "tap";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { must, TestCluster } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { checkOutRelease } from "./release.ts";
import { configMaps, formCluster, healthy, runPod } from "./servers.ts";
import { patienceMs, TestHost } from "./test-host.ts";
import { startWriter } from "./writer.ts";

const options = { timeout: 1_200_000, skip: await needsKubectl() };
t.setTimeout(4 * options.timeout);
const programOf = async (commit: string) => triarchProgram(await checkOutRelease(commit));
const programs = {
  "0.2.0": await programOf("d391066"),
  "0.5.0": await programOf("3e184e00"),
  "0.6.0": await programOf("9b36b081"),
};

/** Three servers and an agent that runs the pod `before`. */
async function releasedCluster(t: Test, program: string) {
  const create = (name: string, n: number) => TestHost.create({ name, address: `127.0.83.${n}`, program });
  const [s1, s2, s3, agent] = [
    await create("s1", 1),
    await create("s2", 2),
    await create("s3", 3),
    await create("a1", 4),
  ];
  const servers = [s1, s2, s3];
  t.teardown(() => Promise.all([...servers, agent].map((host) => host.destroy())));
  await formCluster(servers, (host) => host.onLoopback);
  await agent.start("agent", "--join", s1.address, "--token", await s1.triarch("token", "create"), ...agent.onLoopback);
  const ids = (await healthy(s1, 3)).members.map(({ id }) => id).sort();
  await runPod(s1, "before");
  return { s1, s2, s3, agent, servers, ids };
}

t.test("three servers and an agent of 0.6.0", options, async (t) => {
  const { s1, s2, s3, agent, servers, ids } = await releasedCluster(t, programs["0.6.0"]);
  const writer = startWriter(s1.kubeconfig);
  t.teardown(() => writer.stop());
  for (const server of [s2, s1, s3]) {
    await writer.progress();
    await server.stop();
    await writer.progress();
    server.upgrade();
    await server.start("server");
    await server.triarch("move-leader", server.name);
    await t.resolves(runPod(server, `after-${server.name}`), `${server.name} leads, and the released agent runs pods`);
  }
  await agent.stop();
  agent.upgrade();
  await agent.start("agent");
  await writer.progress();
  const { acknowledged, failures } = await writer.stop();
  t.comment(`${acknowledged.length} writes acknowledged, ${failures.length} failed`);

  t.same((await healthy(s1, 3)).members.map(({ id }) => id).sort(), ids, "the members are the same");
  for (const server of servers) {
    const stored = new Set((await configMaps(server)).map((name) => `configmap/${name}`));
    const lost = acknowledged.filter((name) => !stored.has(name));
    t.same(lost, [], `${server.name} has every acknowledged write`);
  }
  await t.resolves(runPod(s1, "upgraded"));
  await until("all Host objects", patienceMs, () => s1.kubectl("get", "hosts", "s1", "s2", "s3", "a1"));
});

for (const release of ["0.2.0", "0.5.0"] as const) {
  t.test(`a cluster of ${release} that is stopped as a whole`, options, async (t) => {
    const { s1, agent, servers, ids } = await releasedCluster(t, programs[release]);
    await Promise.all(servers.map((server) => server.stop()));
    for (const server of servers) server.upgrade();
    await Promise.all(servers.map((server) => server.start("server")));
    if (release === "0.5.0") {
      const skew = await until("the agent's rejection", patienceMs, async () =>
        (await s1.status()).problems.find((problem) => JSON.stringify(problem).includes("minor version behind")),
      );
      t.match(JSON.stringify(skew), /a1 runs 0\.5\.0/);
      await t.resolves(runPod(s1, "beside"), "the rejected agent still runs pods");
    }
    await agent.stop();
    agent.upgrade();
    await agent.start("agent");
    t.same((await healthy(s1, 3)).members.map(({ id }) => id).sort(), ids, "the members are the same");
    await t.resolves(runPod(s1, "upgraded"));
  });
}

t.test("a local cluster of 0.2.0", options, async (t) => {
  const program = programs["0.2.0"];
  const basePort = 22_400;
  const cluster = await TestCluster.create({ runtime: "hollow", basePort });
  t.teardown(() => cluster.destroy());
  const released = async (...args: string[]) =>
    must(
      args.join(" "),
      await runProgram(process.execPath, [program, ...args, "--data-dir", cluster.dataDir], { timeoutMs: 300_000 }),
    );
  await released("up", "--detach", "--runtime=hollow", "--workers=1", `--base-port=${basePort}`);
  await cluster.mustKubectl(["create", "configmap", "kept"]);
  const { clusterId } = await cluster.status();
  await cluster.mustTriarch(["down"]);

  await cluster.up();
  t.match(await cluster.status(), { clusterId, problems: { length: 0 } });
  await cluster.mustKubectl(["get", "configmap", "kept"]);
  await cluster.mustKubectl(["scale", "deployment", "hello", "--replicas=4"]);
  t.match(await cluster.mustKubectl(["rollout", "status", "deployment/hello"], { timeoutMs: 90_000 }), "successfully");
});
