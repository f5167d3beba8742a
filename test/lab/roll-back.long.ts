// Follows docs/guides/upgrades.md from the last release, and back. Clients write, a Deployment keeps
// rolling and a pod serves requests throughout.
import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import { needsLab } from "@triarch/lab";
import { GuideReader } from "../docs/guide-reader.ts";
import { blockWith } from "../docs/install-guide.ts";
import { healthy } from "../hosts/servers.ts";
import { patienceMs } from "../hosts/test-host.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { HostLab } from "./host-lab.ts";
import { dataDir, type LabHost } from "./lab-host.ts";

const timeout = 2_400_000;
const reader = new GuideReader("upgrades.md");
const image = "triarch/busybox:local";
/** The Kubernetes releases that the last release and this checkout serve. */
const [releasedMinor, currentMinor] = ["37", "37"];

/** Runs each step in a loop of its own until `stop`. A step that fails is counted and repeated. */
function startLoad(steps: Readonly<Record<string, (turn: number) => Promise<unknown>>>) {
  const stopped = new AbortController();
  const counts = Object.entries(steps).map(([name, step]) => {
    const count = { name, done: [] as number[], failures: [] as string[] };
    const loop = async (): Promise<void> => {
      for (let turn = 0; !stopped.signal.aborted && turn < 100_000; turn++) {
        await step(turn).then(
          () => count.done.push(turn),
          (error: unknown) => count.failures.push(String(error)),
        );
        await delay(100);
      }
    };
    return { count, ended: loop() };
  });
  return {
    /** Resolves when each step has succeeded again. */
    async progress(): Promise<void> {
      for (const { count } of counts) {
        const wanted = count.done.length + 2;
        await until(`${count.name} to succeed`, patienceMs, async () => count.done.length >= wanted || undefined);
      }
    },
    async stop() {
      stopped.abort();
      await Promise.all(counts.map(({ ended }) => ended));
      return new Map(counts.map(({ count }) => [count.name, count]));
    },
  };
}

t.setTimeout(timeout);
t.test("from the last release and back", { timeout, skip: await needs(needsLab(), needsKubectl()) }, async (t) => {
  const lab = await HostLab.of(t);
  const add = (name: string, last: number) => lab.addHost(name, `192.0.2.${last}`, { version: "released" });
  const hosts = await Promise.all([add("s1", 11), add("s2", 12), add("s3", 13), add("a1", 21)]);
  const [s1, s2, s3, a1] = hosts;
  const servers = [s1, s2, s3];
  await s1.run("triarch service install server --cluster-init --worker");
  const joining = `--join ${s1.url} --token ${await s1.triarch("token", "create", "--role", "server")}`;
  for (const host of [s2, s3, a1])
    await host.run(`triarch service install ${host === a1 ? "agent" : "server"} ${joining}`);
  await s1.run(blockWith("create deployment hello"));
  await s1.kubectl("autoscale", "deployment/hello", "--min=2", "--max=2");
  await s1.kubectl("create", "deployment", "rolling", `--image=${image}`, "--", "sleep", "3600");
  await s1.kubectl(
    "patch",
    "deployment/rolling",
    "-p",
    '{"spec":{"template":{"spec":{"terminationGracePeriodSeconds":0}}}}',
  );
  await healthy(s1, 3);

  const environment = { KUBECONFIG: `${dataDir}/kubeconfig` };
  const at = (server: LabHost, ...args: string[]) => server.kubectl("--server", server.url, ...args);
  const minorAt = async (server: LabHost): Promise<string> =>
    (JSON.parse(await at(server, "get", "--raw=/version")) as { minor: string }).minor;
  const awaitMinor = async (minor: string): Promise<void> => {
    for (const server of servers)
      await until(
        `1.${minor} at ${server.name}`,
        patienceMs,
        async () => (await minorAt(server)) === minor || undefined,
      );
  };
  const helloContainers = () =>
    s1.kubectl("get", "pods", "-l", "app=hello", "-o", "jsonpath={.items[*].status.containerStatuses[*].containerID}");
  const before = await helloContainers();
  const address = await s1.kubectl("get", "service/hello", "-o", "jsonpath={.spec.clusterIP}");
  /** The versions that each server presented. Servers change within a second of each other, not at once (ADR 29). */
  const seen = new Map(servers.map(({ name }) => [name, [] as string[]]));
  const load = startLoad({
    writes: (turn) => at(servers[turn % 3] ?? s1, "create", "configmap", `write-${turn}`),
    rollouts: async () => {
      await s2.kubectl("rollout", "restart", "deployment/rolling");
      await s2.kubectl("rollout", "status", "deployment/rolling", "--timeout=120s");
      await delay(1_000);
    },
    requests: () => a1.run(`curl -sS --fail --max-time 10 http://${address}/`),
    versions: async (turn) => {
      const server = servers[turn % 3] ?? s1;
      const minor = await minorAt(server);
      const earlier = seen.get(server.name) ?? [];
      if (earlier.at(-1) === minor) return;
      earlier.push(minor);
      t.comment(`${new Date().toISOString()} ${server.name} presents 1.${minor}`);
    },
  });
  t.teardown(() => load.stop());
  await load.progress();

  // The agent stays behind at first.
  const current = await lab.packages.debOf("current");
  for (const server of servers) await server.install(current);
  t.comment("%s", await reader.follow(s1, "--dry-run"));
  t.comment("%s", await reader.follow(s1, "triarch upgrade\n"));
  await awaitMinor(currentMinor);
  await healthy(s1, 3);
  await load.progress();
  t.equal(
    `${await reader.follow(s1, "--check-rollback")}\n`.replace(/^… Waiting for .*\n/gm, ""),
    reader.take("--check-rollback").sample,
    "an upgrade alone uses nothing new",
  );

  await a1.install(current);
  await s1.triarch("upgrade");

  await reader.follow(s1, "--cancel");
  const leader = (await s1.status()).members.find(({ role }) => role === "leader")?.name;
  const order = servers.toSorted((left, right) => Number(left.name === leader) - Number(right.name === leader));
  const released = await lab.packages.debOf("released");
  for (const host of [a1, ...order]) {
    await host.install(released);
    await reader.follow(host, `systemctl restart triarch-${host === a1 ? "agent" : "server"}`);
    if (host === a1) continue;
    await healthy(host, 3);
    await awaitMinor(releasedMinor);
    await load.progress();
  }

  const counts = await load.stop();
  for (const { name, done, failures } of counts.values())
    t.comment(`${name}: ${done.length} done, ${failures.length} failed`);
  const stored = new Set((await s1.kubectl("get", "configmaps", "-o", "name")).split("\n"));
  const lost = counts.get("writes")?.done.filter((turn) => !stored.has(`configmap/write-${turn}`));
  t.strictSame(lost, [], "no acknowledged write is lost");
  t.strictSame(counts.get("requests")?.failures, [], "the Service responds throughout");
  const expected = [releasedMinor, currentMinor, releasedMinor].filter((minor, i, all) => minor !== all[i - 1]);
  for (const [name, minors] of seen) t.strictSame(minors, expected, `${name} changes at most once in each direction`);
  t.equal(await helloContainers(), before, "containers keep running");
  const drill = await s1.triarch("drill", "run", "point-in-time-restore", "--yes");
  t.match(drill, /^point-in-time-restore: passed$/m, "the release restores what this version stored");
  // Strict patches fail while a stored object has a field of a later Kubernetes, so this step or its component must have written it again.
  await reader.follow(s1, "--subresource=status");
  const metadata = (name: string) => ({ name, annotations: { after: "roll-back" } });
  const manifests = [
    { apiVersion: "v1", kind: "Node", metadata: metadata("a1") },
    { apiVersion: "autoscaling/v2", kind: "HorizontalPodAutoscaler", metadata: metadata("hello") },
  ];
  for (const manifest of manifests) {
    const apply = () => s1.run('echo "$O" | kubectl apply -f -', { ...environment, O: JSON.stringify(manifest) });
    t.match(await until(`kubectl apply to a ${manifest.kind}`, 60_000, apply), "configured");
  }
});
