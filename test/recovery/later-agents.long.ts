// Agents that joined after the restored point: with a later state, and after a restore that has only a bundle.
import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { clusterPaths, readTls } from "@triarch/host-files";
import { systemPlatform as platform } from "@triarch/platform";
import { request } from "../hosts/port-access.ts";
import { patienceMs, TestHost } from "../hosts/test-host.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const timeout = 480_000;
t.setTimeout(timeout);

t.test("agents that joined after the restored point", { timeout, skip: await needsKubectl() }, async (t) => {
  const create = (name: string, last: number) => TestHost.create({ name, address: `127.0.69.${last}` });
  const hosts = await Promise.all([create("s1", 1), create("member", 2), create("intruder", 3)]);
  const [s1, member, intruder] = hosts;
  t.teardown(() => Promise.all(hosts.map((host) => host.destroy())));
  const joining = async () => ["agent", "--join", s1.address, "--token", await s1.triarch("token", "create")];
  const eventually = (what: string, check: () => Promise<unknown>) =>
    until(what, patienceMs, () => check().then(() => true), 1_000);
  const isServed = async ({ name, dataDir }: TestHost) => {
    const { certificatePem: cert, keyPem: key } = await readTls(clusterPaths(dataDir), `${name}-kubelet`, { platform });
    return request(`${s1.address}:6443/api`, { cert, key });
  };
  const problems = async () => (await s1.status()).problems.join("\n");
  const restore = async (...flags: string[]) => {
    const report = await s1.triarch("snapshot", "restore", "early.bundle", "--key-file=key", ...flags);
    await s1.start("server");
    return report;
  };

  await s1.start("server", "--cluster-init", ...s1.onLoopback);
  await s1.triarch("snapshot", "keygen", "key");
  await s1.triarch("snapshot", "save", "early.bundle", "--bundle", "--key-file=key");
  const flags = await joining();
  await Promise.all([member, intruder].map((host) => host.start(...flags, ...host.onLoopback)));
  await s1.kubectl("delete", "node", "intruder");
  await Promise.all([intruder.stop(), s1.stop()]);

  t.match(await restore(), "joined since, and stay members: member.");
  t.same([await isServed(member), await isServed(intruder)], [true, false], "in place");
  await t.resolves(eventually("the member's report", () => s1.kubectl("get", "host", "member")));

  await eventually("a backup", async () => assert.match(await s1.triarch("status"), /any second/));
  await s1.stop();
  await rm(join(s1.dataDir, "store"), { recursive: true });
  await restore();
  t.same([await isServed(member), await isServed(intruder)], [true, false], "with only the backups beside it");

  await s1.stop();
  await rm(s1.dataDir, { recursive: true });
  t.match(await restore("--name=s1", `--advertise-address=${s1.address}`), "No later state");
  t.same([await isServed(member), await isServed(intruder)], [false, false], "from the bundle alone");
  await eventually("the problem", async () => assert.match(await problems(), /agent member .*--join URL --token/));
  await member.stop();
  await member.start(...(await joining()));
  t.ok(await isServed(member), "the remedy works");
  await eventually("the end of the problem", async () => assert.doesNotMatch(await problems(), /agent member/));

  // As after a restore to a time when another machine's Node had that name.
  await s1.kubectl("delete", "secret", "-n", "kube-system", "triarch-host-member");
  await eventually("the problem", async () =>
    assert.match(await problems(), /agent member .*kubectl delete node member/),
  );
  t.notOk(await isServed(member), "a Node of its name does not admit it");
  await member.stop();
  t.match(await member.try(...(await joining())), { exitCode: 1, stderr: "kubectl delete node member" });
  await s1.kubectl("delete", "node", "member");
  await member.start(...(await joining()));
  t.ok(await isServed(member), "the remedy works");
});
