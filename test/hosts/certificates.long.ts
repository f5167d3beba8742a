// Certificates that last twenty seconds: renewal under load, a start after expiry, and rotation on demand.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { certificateExpiryMs } from "@triarch/pki";
import { TestCluster } from "../support/cluster.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { patienceMs, TestHost } from "./test-host.ts";
import { startWriter } from "./writer.ts";

const options = { timeout: 600_000, skip: await needsKubectl() };
const lifetime = ["--certificate-lifetime", "20s"];
const pki = ({ dataDir }: { dataDir: string }, file: string): Promise<string> =>
  readFile(join(dataDir, "pki", file), "utf8");

async function expiryOf(certificatePem: string): Promise<void> {
  await until(
    "the certificate to expire",
    patienceMs,
    async () => Date.now() > certificateExpiryMs(certificatePem) + 1_000 || undefined,
  );
}

t.setTimeout(options.timeout);
t.test("hosts renew their certificates", options, async (t) => {
  const s1 = await TestHost.create({ name: "s1", address: "127.0.62.1" });
  const s2 = await TestHost.create({ name: "s2", address: "127.0.62.2" });
  const agent = await TestHost.create({ name: "a1", address: "127.0.62.3" });
  const hosts = [s1, s2, agent];
  t.teardown(() => Promise.all(hosts.map((host) => host.destroy())));
  await s1.start("server", "--cluster-init", ...s1.onLoopback, ...lifetime);
  const token = await s1.triarch("token", "create", "--role", "server");
  const flags = ["--join", s1.address, "--token", token];
  await Promise.all([
    s2.start("server", ...flags, ...s2.onLoopback),
    agent.start("agent", ...flags, ...agent.onLoopback),
  ]);
  await s1.triarch("token", "delete", token);
  t.equal(await s1.triarch("token", "list", "-o", "json"), "[]");
  const runsPod = async (name: string): Promise<void> => {
    await s2.kubectl("create", "deployment", name, "--image=x");
    await s2.kubectl("rollout", "status", `deployment/${name}`, "--timeout=60s");
    await t.resolves(s2.kubectl("logs", `deployment/${name}`), `every component works: ${name}`);
  };

  const writer = startWriter(s2.kubeconfig);
  t.teardown(() => writer.stop());
  await expiryOf(await pki(agent, "a1-kubelet.crt"));
  await writer.progress();
  await runsPod("renewed");
  t.same((await writer.stop()).failures, []);
  for (const host of hosts)
    t.same(
      (await host.status()).processes.filter(({ restarts }) => restarts > 0),
      [],
      `nothing restarted on ${host.name}`,
    );

  await Promise.all(hosts.map((host) => host.crash()));
  for (const certificate of [pki(agent, "a1-kubelet.crt"), pki(s1, "s1-peer.crt"), pki(s2, "s2-peer.crt")])
    await expiryOf(await certificate);
  t.match(await agent.try("certs", "check"), { exitCode: 1, stdout: /a1-kubelet +expired/ });
  await Promise.all([agent.start("agent"), s1.start("server"), s2.start("server")]);
  await runsPod("after-expiry");

  for (const [host, key] of [
    [agent, "a1-kubelet.key"],
    [s1, "s1-peer.key"],
  ] as const) {
    const before = await pki(host, key);
    await host.triarch("certs", "rotate");
    t.not(await pki(host, key), before, `${key} was replaced`);
  }
  await runsPod("rotated");

  await agent.stop();
  await s1.kubectl("delete", "node", "a1");
  t.match(await agent.try("certs", "rotate"), { exitCode: 1, stderr: /not registered/ }, "a deleted node cannot renew");
});

t.test("a local cluster renews its certificates", options, async (t) => {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort: 21_600, masters: 1, workers: 1 });
  t.teardown(() => cluster.destroy());
  await cluster.up(lifetime);
  await expiryOf(await pki(cluster, "admin.crt"));
  await cluster.mustKubectl(["scale", "deployment", "hello", "--replicas=4"]);
  t.match(await cluster.mustKubectl(["rollout", "status", "deployment/hello"]), "successfully");
  t.same((await cluster.status()).problems, []);
});
