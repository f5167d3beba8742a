// Hosts of real releases join this version, and it joins them.
import t, { type Test } from "tap";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { checkOutRelease } from "./release.ts";
import { formCluster, healthy, runPod } from "./servers.ts";
import { patienceMs, TestHost } from "./test-host.ts";

const options = { timeout: 600_000, skip: await needsKubectl() };
t.setTimeout(4 * options.timeout);
const [previous, tooOld] = [await checkOutRelease("9b36b081"), await checkOutRelease("3e184e00")];

/** @param releases the checkout of each side; undefined for this version */
async function serverAndAgent(t: Test, releases: { readonly server?: string; readonly agent?: string }) {
  const create = (name: string, n: number, release: string | undefined) =>
    TestHost.create({ name, address: `127.0.213.${n}`, ...(release && { program: triarchProgram(release) }) });
  const [server, agent] = [await create("s1", 1, releases.server), await create("a1", 2, releases.agent)];
  t.teardown(() => Promise.all([server.destroy(), agent.destroy()]));
  await formCluster([server], (host) => host.onLoopback);
  const token = await server.triarch("token", "create");
  return { server, agent, join: ["agent", "--join", server.address, "--token", token, ...agent.onLoopback] };
}

for (const side of ["server", "agent"] as const) {
  t.test(`the ${side} runs 0.6.0`, options, async (t) => {
    const { server, agent, join } = await serverAndAgent(t, { [side]: previous });
    await agent.start(...join);
    await until("the agent's report", patienceMs, () => server.kubectl("get", "hosts", "a1"));
    await healthy(server, 1);
    await t.resolves(runPod(server, "beside"));
  });
}

t.test("an agent of 0.5.0 is reported, and keeps running pods until its upgrade", options, async (t) => {
  const { server, agent, join } = await serverAndAgent(t, { agent: tooOld });
  await agent.start(...join);
  const problem = await until("the rejection", patienceMs, async () =>
    (await server.status()).problems.find((line) => line.includes("minor version behind")),
  );
  t.match(problem, /a1 runs 0\.5\.0.* is rejected; on a1, install/);
  await t.resolves(runPod(server, "beside"));
  await agent.stop();
  agent.upgrade();
  await agent.start("agent");
  await t.resolves(healthy(server, 1));
});

t.test("a server of 0.5.0 is not joined", options, async (t) => {
  const { agent, join } = await serverAndAgent(t, { server: tooOld });
  t.match(await agent.try(...join), {
    exitCode: 1,
    stderr: /more than one minor version behind[^]*upgrade the cluster/,
  });
});
