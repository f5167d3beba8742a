// What an operator sees and does when a host with a stateful pod is removed, or is away during a restore.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { waitFor } from "@triarch/test-support";
import { patienceMs, TestHost } from "../hosts/test-host.ts";
import { needsKubectl } from "../support/requirements.ts";

const timeout = 330_000;
const labels = { app: "db" };
const set = {
  apiVersion: "apps/v1",
  kind: "StatefulSet",
  metadata: { name: "db" },
  spec: {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers: [{ name: "db", image: "db:1" }] } },
  },
};

t.setTimeout(timeout);
t.test("a successor waits for evidence, and status says which", { timeout, skip: await needsKubectl() }, async (t) => {
  const create = (name: string, n: number) => TestHost.create({ name, address: `127.0.198.${n}` });
  const hosts = await Promise.all([create("s1", 1), create("a1", 2), create("a2", 3), create("a3", 4)]);
  const [server, a1, a2, a3] = hosts;
  t.teardown(() => Promise.all(hosts.map((host) => host.destroy())));
  const until = (what: string, holds: () => Promise<boolean>) =>
    waitFor(() => holds().catch(() => false), { what, timeoutMs: patienceMs, pauseMs: () => 250 });
  const pod = () => server.kubectl("get", "pod", "db-0", "-o", "jsonpath={.spec.nodeName} {.status.phase}");
  const podIs = (state: string) => until(state, async () => (await pod()) === state);
  const awaited = async () =>
    (await server.status()).problems.filter((line) => line.includes("confirm-off")).join("\n");
  const forceDelete = () => server.kubectl("delete", "pod", "db-0", "--force");
  const joinAs = async (agent: TestHost) => {
    const token = await server.triarch("token", "create", "--role", "agent");
    await agent.start("agent", "--join", server.address, "--token", token, ...agent.onLoopback);
  };
  await server.start("server", "--cluster-init", ...server.onLoopback);
  await joinAs(a1);
  await writeFile(join(server.folder, "db.json"), JSON.stringify(set));
  await server.kubectl("create", "-f", "db.json");
  await podIs("a1 Running");
  t.match(await server.try("host", "confirm-off", "a1"), { exitCode: 1, stderr: "a1 is not off" });

  await joinAs(a2);
  await a1.stop();
  await server.kubectl("delete", "node", "a1");
  await forceDelete();
  await podIs("a2 Pending");
  t.match(await awaited(), /^a1 was removed, but default\/db-0 may still run there.*confirm-off a1`$/);
  t.equal(await pod(), "a2 Pending");
  await a1.launch("agent").waitForOutput(/a1 was removed from the cluster, and has stopped its pods/, patienceMs);
  await podIs("a2 Running");
  await a1.stop();

  await joinAs(a3);
  await a2.triarch("down", "--data-dir", a2.dataDir);
  await server.kubectl("delete", "node", "a2");
  t.equal(await awaited(), "", "`down` has reported that its pods are gone");
  await server.triarch("snapshot", "save", "before.db");
  await Promise.all([a3.stop(), server.stop()]);
  await server.triarch("snapshot", "restore", "before.db");
  await server.start("server", "--worker");
  await server.kubectl("cordon", "a3");
  await forceDelete();
  await podIs("s1 Pending");
  t.match(await awaited(), /^a3 has not reported its pods since the cluster was restored/);
  await server.kubectl("delete", "node", "a3");
  t.match([await awaited(), await pod()], [/^a3 has not reported/, "s1 Pending"], "a deletion is no evidence");
  t.match(await server.triarch("host", "confirm-off", "a3"), /^a3 counts as off/);
  await podIs("s1 Running");
  t.match(await server.triarch("host", "confirm-off", "a3"), /^No pod waits/, "it may be repeated");
});
