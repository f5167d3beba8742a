// Beside a process that takes all the CPU that it can get, no leader changes. MINUTES sets the duration.
import { spawn } from "node:child_process";
import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import { seededRng, systemClock } from "@triarch/base";
import { kubeClientFromFile, resourceRefs } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { TestCluster } from "../support/cluster.ts";

const durationMs = 60_000 * Number(process.env["MINUTES"] ?? 3);
const writePeriodMs = 200;

t.setTimeout(durationMs + 300_000);

async function leadership(cluster: TestCluster) {
  const { members, components, processes } = await cluster.status();
  return {
    members: members.map(({ name, role, term }) => `${name} ${role} in term ${term}`),
    holders: components.map(({ holder }) => holder),
    restarted: processes.filter(({ restarts }) => restarts > 0).map(({ name }) => name),
  };
}

t.test("the store, the scheduler and the controller manager keep their leaders", async (t) => {
  t.setTimeout(durationMs + 300_000);
  await using resources = new AsyncDisposableStack();
  const cluster = await TestCluster.create({ runtime: "hollow", basePort: 25_400 });
  resources.defer(() => cluster.destroy());
  await cluster.up();
  const client = await kubeClientFromFile(
    cluster.kubeconfig,
    {
      clock: systemClock,
      rng: seededRng(1),
      userAgent: "test",
    },
    { platform },
  );
  resources.defer(() => client.close());
  const key = { namespace: "default", name: "counter" };
  await client.create(resourceRefs.configMaps, { metadata: key });
  const before = await leadership(cluster);

  // Linux shares CPU time among sessions, so the loop gets its own, like each of the cluster's processes.
  const loop = `for (const end = performance.now() + ${durationMs + 60_000}; performance.now() < end;);`;
  const busy = spawn(process.execPath, ["--eval", loop], { stdio: "ignore", detached: true });
  resources.defer(() => void busy.kill());
  for (let count = 0, endMs = performance.now() + durationMs; performance.now() < endMs; count++) {
    await client.patch(resourceRefs.configMaps, key, { data: { count: String(count) } }, { type: "merge" });
    await delay(writePeriodMs);
  }
  t.equal(busy.exitCode, null, "the loop ran all the time");
  t.strictSame(await leadership(cluster), before);
});
