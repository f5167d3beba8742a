// Separate hosts, each on its own loopback address.
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import type { TestCluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";
import { configMaps, exerciseWrites, kubectl, runProcedure, scratchCluster, startHost } from "./runbook.ts";

t.setTimeout(900_000);
const host = (): Promise<TestCluster> => scratchCluster(t, 23_600);
const [first, second, third, agent, rebuilt] = [await host(), await host(), await host(), await host(), await host()];
const urlOf = (n: number): string => `https://127.0.0.2${n}:23600`;
const flags = (n: number): string[] => `--name h${n} --bind-address 127.0.0.2${n} --runtime hollow`.split(" ");
const ports = ["--etcd-port", "23610", "--peer-port", "23620"];
const [BACKUP, KEY, bundle] = [first.file("s.db"), first.file("key"), first.file("b.age")];

await startHost(first, ["server", "--cluster-init", "--port", "23600", ...ports, ...flags(1)]);
const joining = [
  "--join",
  urlOf(1),
  "--token",
  (await first.mustTriarch(["token", "create", "--role", "server"])).trim(),
];
await startHost(second, ["server", ...joining, ...ports, ...flags(2)]);
await startHost(third, ["server", ...joining, ...ports, ...flags(3)]);
await startHost(agent, [
  "agent",
  "--join",
  urlOf(1),
  "--token",
  (await first.mustTriarch(["token", "create"])).trim(),
  ...flags(4),
]);

async function runPod(server: TestCluster, name: string): Promise<void> {
  await until("the pod's creation", 60_000, () => kubectl(server, `run ${name} --image=web`));
  await until(`pod ${name}`, 90_000, () => kubectl(server, `wait --for condition=Ready pod/${name} --timeout 5s`));
}
const container = (server: TestCluster): Promise<string> =>
  kubectl(server, "get pod wanted -o jsonpath={.status.containerStatuses}");
await runPod(first, "wanted");
const original = await container(first);
await kubectl(first, "create configmap kept");
await first.mustTriarch(["snapshot", "save", BACKUP]);
await runProcedure("Prepare", { DIR: first.dataDir, KEY, BACKUP: bundle });

t.test("servers take compressed snapshots by default", async (t) => {
  t.match(await first.mustTriarch(["snapshot", "schedule"]), /every +6h/);
  t.match((await readdir(join(first.dataDir, "snapshots"))).join(), /\.db\.gz/);
});

t.test("a survivor recovers, the others rejoin, and the pod keeps running", async (t) => {
  await kubectl(second, "create configmap late");
  await first.mustTriarch(["down"]);
  t.match((await first.triarch(["snapshot", "restore", BACKUP])).stderr, "still has a quorum");
  await third.mustTriarch(["down"]);
  await runProcedure("Recover a server", { DIR: second.dataDir });
  await runProcedure("Start the other servers", { DIR: first.dataDir });
  t.same(await configMaps(first), ["kept", "late"]);
  await runPod(first, "after-recovery");
  t.equal(await container(first), original);
});

t.test("a server without its store recovers from a survivor on another host", async (t) => {
  await kubectl(second, "create configmap latest");
  await first.mustTriarch(["down"]);
  await rm(join(first.dataDir, "store"), { recursive: true });
  t.match(await runProcedure("Recover a server", { DIR: first.dataDir }), "rebuilt from h2");
  await until("the running server to rejoin", 120_000, () => kubectl(second, "create configmap rejoined"));
  t.same(await configMaps(first), ["kept", "late", "latest", "rejoined"]);
  await runPod(second, "after-remote-recovery");
  t.equal(await container(second), original);
});

t.test("one server restores, the others rejoin, and the pod keeps running", async (t) => {
  await Promise.all([first, second].map((server) => server.mustTriarch(["down"])));
  await runProcedure("Restore a server", { DIR: first.dataDir, BACKUP });
  await runProcedure("Start the other servers", { DIR: third.dataDir });
  t.same(await configMaps(third), ["kept"]);
  await runPod(third, "after-restore");
  t.equal(await container(third), original);
});

t.test("a server that has lost its store rejoins by itself", async (t) => {
  await runProcedure("Start the other servers", { DIR: second.dataDir });
  await second.mustTriarch(["down"]);
  await rm(join(second.dataDir, "store"), { recursive: true });
  await runProcedure("Start the other servers", { DIR: second.dataDir });
  t.same(await configMaps(second), ["kept"]);
  await second.mustTriarch(["down"]);
});

t.test("a copy does not supersede the original", async (t) => {
  const copy = await host();
  await runProcedure("Make a test copy", { DIR: copy.dataDir, BACKUP: bundle, KEY, ADDRESS: "127.0.0.26" });
  await kubectl(copy, "create configmap copied");
  t.same([await configMaps(copy), await configMaps(first)], [["copied", "kept"], ["kept"]]);
  await copy.mustTriarch(["down"]);
});

t.test("a bundle rebuilds the cluster at a new address", async (t) => {
  await Promise.all([first, third, agent].map((old) => old.mustTriarch(["down"])));
  await runProcedure("Rebuild from a bundle", {
    DIR: rebuilt.dataDir,
    BACKUP: bundle,
    KEY,
    NAME: "h5",
    ADDRESS: "127.0.0.25",
  });
  t.match(await kubectl(first, `--server ${urlOf(5)} get configmaps`), "kept", "with the old kubeconfig");
  await exerciseWrites(rebuilt);
  await runProcedure("Rejoin a surviving server", { DIR: third.dataDir, URL: urlOf(5) });
  t.same(await configMaps(third), ["kept"]);
  await startHost(agent, ["agent", "--join", urlOf(5)]);
  await runPod(rebuilt, "after-rebuild");
});
