// Keys and revocations must reach every host during and after an upgrade from 0.6.0.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { checkOutRelease } from "./release.ts";
import { formCluster, healthy, runPod } from "./servers.ts";
import { patienceMs, TestHost } from "./test-host.ts";

const options = { timeout: 1_200_000, skip: await needsKubectl() };
t.setTimeout(options.timeout);
const program = triarchProgram(await checkOutRelease("9b36b081"));

t.test("three servers and an agent of 0.6.0", options, async (t) => {
  const create = (name: string, n: number) => TestHost.create({ name, address: `127.0.146.${n}`, program });
  const [s1, s2, s3, agent] = await Promise.all([create("s1", 1), create("s2", 2), create("s3", 3), create("a1", 4)]);
  const servers = [s1, s2, s3];
  t.teardown(() => Promise.all([...servers, agent].map((host) => host.destroy())));
  const upgrade = async (server: TestHost) => {
    await server.stop();
    server.upgrade();
    await server.start("server");
  };
  const everyServerReadsTheSecret = async (when: string) => {
    for (const server of servers) {
      const get = ["get", "secret", "pin", "-o", "jsonpath={.data.pin}", "--server", `https://${server.address}:6443`];
      t.equal(atob(await server.kubectl(...get)), "1234", `${server.name} ${when}`);
    }
  };
  await formCluster(servers, (host) => host.onLoopback);
  await agent.start("agent", "--join", s1.address, "--token", await s1.triarch("token", "create"), ...agent.onLoopback);
  await healthy(s1, 3);
  await s1.kubectl("create", "secret", "generic", "pin", "--from-literal=pin=1234");

  await upgrade(s2);
  for (const [leader, other] of [
    [s1, s2],
    [s2, s1],
  ] as const) {
    await s2.triarch("move-leader", leader.name);
    await leader.triarch("secrets-encryption", "rotate");
    await everyServerReadsTheSecret(`after a rotation by ${leader.name}`);

    const file = join(leader.folder, "user.yaml");
    await writeFile(file, await leader.triarch("kubeconfig", "--user", `user-of-${leader.name}`));
    const whoAmI = () =>
      other.kubectl("auth", "whoami", "--kubeconfig", file, "--server", `https://${other.address}:6443`);
    await whoAmI();
    t.match(await leader.try("kubeconfig", "revoke", file), { exitCode: 0 });
    await until("the revocation", patienceMs, () => assert.rejects(whoAmI()).then(() => true));
  }

  await upgrade(s1);
  await upgrade(s3);
  await healthy(s1, 3);
  t.match(await s1.tryPatiently("certs", "rotate-ca"), { exitCode: 0 });
  await everyServerReadsTheSecret("after the upgrade");
  await t.resolves(runPod(s1, "after"), "the released agent has followed");
});
