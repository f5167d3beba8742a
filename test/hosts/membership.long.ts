// Joins that fail after the learner was added, lost quorum, and a removed server that rejoins.
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { patienceMs, TestHost } from "./test-host.ts";

const timeout = 600_000;
const skip = await needsKubectl();
const memberCount = async (server: TestHost): Promise<number> =>
  (await server.triarch("member", "list")).split("\n").length - 1;

t.setTimeout(timeout);
t.test("failed joins leave no member", { timeout, skip }, async (t) => {
  const s1 = await TestHost.create({ name: "s1", address: "127.0.63.1" });
  const s2 = await TestHost.create({ name: "s2", address: "127.0.63.2" });
  const lost = await TestHost.create({ name: "lost", address: "127.0.63.3" });
  t.teardown(() => Promise.all([s1, s2, lost].map((host) => host.destroy())));
  const providers = [{ aescbc: { keys: [{ name: "k", secret: btoa("k".repeat(32)) }] } }];
  const encryption = {
    apiVersion: "apiserver.config.k8s.io/v1",
    kind: "EncryptionConfiguration",
    resources: [{ resources: ["secrets"], providers }],
  };
  await writeFile(join(s1.folder, "keys.json"), JSON.stringify(encryption));
  await s1.start("server", "--cluster-init", ...s1.onLoopback, "--encryption-provider-config", "keys.json");
  await s1.kubectl("create", "secret", "generic", "shared", "--from-literal=a=b");
  const joining = ["server", "--join", s1.address, "--token", await s1.triarch("token", "create", "--role", "server")];

  await writeFile(join(s2.folder, "policy"), "not: a policy");
  const failed = await s2.try(...joining, ...s2.onLoopback, "--audit-policy-file", "policy");
  t.match(failed, { exitCode: 1, stderr: /as a learner[^]*rolled back the join[^]*apiserver keeps exiting/ });
  t.same([await memberCount(s1), await readdir(s2.dataDir)], [1, []], "nothing is left of the failed join");

  const interrupted = lost.launch(...joining, ...lost.onLoopback);
  await interrupted.waitForOutput("has not caught up", patienceMs);
  await lost.crash();
  t.equal(await memberCount(s1), 2);
  await s2.start(...joining, ...s2.onLoopback, "--worker");
  t.match(await readFile(join(s1.dataDir, "logs/supervisor.log"), "utf8"), "never finished joining");
  t.equal(
    await s2.kubectl("get", "secret", "shared", "-o", "jsonpath={.data.a}"),
    btoa("b"),
    "the encryption keys were copied",
  );
});

t.test("lost quorum is explained, and a removed server rejoins", { timeout, skip }, async (t) => {
  const s1 = await TestHost.create({ name: "s1", address: "127.0.64.1" });
  const s2 = await TestHost.create({ name: "s2", address: "127.0.64.2" });
  t.teardown(() => Promise.all([s1, s2].map((host) => host.destroy())));
  await s1.start("server", "--cluster-init", ...s1.onLoopback);
  await s1.kubectl("create", "secret", "generic", "shared");
  await s2.start(
    "server",
    "--join",
    s1.address,
    "--token",
    await s1.triarch("token", "create", "--role", "server"),
    ...s2.onLoopback,
  );
  await until("s1 to list s2", patienceMs, async () => (await s1.status()).members[1]);
  await s2.crash();
  const problem = await until("lost quorum", patienceMs, async () =>
    (await s1.status()).problems.find((line) => line.startsWith("quorum is lost")),
  );
  t.match(problem, /1 of 2 voting members.*Start or reconnect s2.*triarch recover/);
  await s2.start("server");

  await s2.triarch("member", "remove", "s1");
  await s1.crash();
  await s1.start("server", "--rejoin");
  t.equal(await memberCount(s1), 2);
  t.equal(await s1.kubectl("get", "secret", "shared", "-o", "name"), "secret/shared");
  t.ok((await readdir(s1.dataDir)).some((name) => name.startsWith("store.before-rejoin")));
});
