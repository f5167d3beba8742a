// Certificates that last twenty seconds are renewed under load. certificates.scenario has the other cases.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { certificateExpiryMs } from "@triarch/pki";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { runPod } from "./servers.ts";
import { patienceMs, TestHost } from "./test-host.ts";
import { startWriter } from "./writer.ts";

const options = { timeout: 240_000, skip: await needsKubectl() };

t.setTimeout(options.timeout);
t.test("a server and an agent renew their certificates", options, async (t) => {
  const server = await TestHost.create({ name: "s1", address: "127.0.82.1" });
  const agent = await TestHost.create({ name: "a1", address: "127.0.82.2" });
  t.teardown(() => Promise.all([server, agent].map((host) => host.destroy())));
  await server.start("server", "--cluster-init", ...server.onLoopback, "--certificate-lifetime", "20s");
  const token = await server.triarch("token", "create");
  await agent.start("agent", "--join", server.address, "--token", token, ...agent.onLoopback);
  const writer = startWriter(server.kubeconfig);
  t.teardown(() => writer.stop());

  const expiryMs = certificateExpiryMs(await readFile(join(agent.dataDir, "pki/a1-kubelet.crt"), "utf8"));
  await until("the first certificates to expire", patienceMs, async () => Date.now() > expiryMs + 1_000 || undefined);
  await writer.progress();
  await runPod(server, "renewed");
  await t.resolves(server.kubectl("logs", "renewed"), "the API server and the kubelet accept each other");
  t.same((await writer.stop()).failures, []);
  for (const host of [server, agent]) {
    const restarted = (await host.status()).processes.filter(({ restarts }) => restarts > 0);
    t.same(restarted, [], `nothing restarted on ${host.name}`);
  }
});
