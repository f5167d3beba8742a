// Three servers and an agent through a lost store, a quorum recovery and a restore.
import { cp, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import type { Check } from "@triarch/host";
import type { HostSpec } from "@triarch/host-files";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { configMaps, formCluster, healthy, runPod } from "./servers.ts";
import { patienceMs, TestHost } from "./test-host.ts";

const options = { timeout: 500_000, skip: await needsKubectl() };
const storesAside = async ({ dataDir }: TestHost) =>
  (await readdir(dataDir)).filter((name) => name.startsWith("store.before-rejoin")).length;

t.setTimeout(options.timeout);
t.test("three servers", options, async (t) => {
  const create = (name: string, n: number) => TestHost.create({ name, address: `127.0.81.${n}` });
  const [s1, s2, s3, agent] = [
    await create("s1", 1),
    await create("s2", 2),
    await create("s3", 3),
    await create("a1", 4),
  ];
  const servers = [s1, s2, s3];
  t.teardown(() => Promise.all([...servers, agent].map((host) => host.destroy())));
  const snapshot = join(s1.folder, "snapshot.db");

  await t.test("they join", async (t) => {
    await formCluster(servers, (host) => host.onLoopback);
    await agent.start(
      "agent",
      "--join",
      s1.address,
      "--token",
      await s1.triarch("token", "create"),
      ...agent.onLoopback,
    );
    await healthy(s3, 3);
    await s2.kubectl("create", "configmap", "early");
    await s1.triarch("snapshot", "save", snapshot);
    await s3.kubectl("create", "configmap", "late");
    const objects = await until("all Host objects", patienceMs, async () => {
      const names = (await s1.kubectl("get", "cluster,hosts", "-o", "name")).split("\n");
      return names.length === 5 ? names : undefined;
    });
    t.match(objects, [/^cluster\./, /\/a1$/, /\/s1$/, /\/s2$/, /\/s3$/]);
  });

  await t.test("doctor tests a new server that this one has not recorded yet", async (t) => {
    const behind = join(s1.folder, "behind");
    for (const name of ["pki", "kubeconfig"]) await cp(join(s1.dataDir, name), join(behind, name), { recursive: true });
    const spec = JSON.parse(await readFile(join(s1.dataDir, "host.json"), "utf8")) as HostSpec;
    const recorded = spec.servers.filter(({ name }) => name !== "s3");
    await writeFile(join(behind, "host.json"), JSON.stringify({ ...spec, servers: recorded }));
    const { stdout } = await s1.try("doctor", "--cluster", "--data-dir", behind, "-o", "json");
    const { checks } = JSON.parse(stdout) as { checks: Check[] };
    t.same(
      checks.filter(({ name }) => /^s\d to s\d$/.test(name)).map(({ name, result }) => `${name}: ${result}`),
      ["s1 to s2: ok", "s1 to s3: ok", "s2 to s1: ok", "s2 to s3: ok", "s3 to s1: ok", "s3 to s2: ok"],
    );
  });

  await t.test("the first server loses its store, and rejoins as a new member", async (t) => {
    const idOfFirst = async () => (await healthy(s2, 3)).members.find(({ name }) => name === "s1")?.id;
    const before = await idOfFirst();
    await s1.crash();
    await rm(join(s1.dataDir, "store"), { recursive: true });
    await s1.start("server");
    t.same(await configMaps(s1), ["early", "late"]);
    t.not(await idOfFirst(), before);
  });

  await t.test("without its store and a quorum, a server names the cause and waits", async (t) => {
    await Promise.all(servers.map((server) => server.crash()));
    await rename(join(s1.dataDir, "store"), join(s1.folder, "unmounted"));
    await s1.launch("server").waitForOutput("the store of s1 is missing", patienceMs);
    await t.rejects(configMaps(s1), /refused/);
    await s1.stop();
    await rm(join(s1.dataDir, "store"), { recursive: true, force: true });
    await rename(join(s1.folder, "unmounted"), join(s1.dataDir, "store"));
  });

  await t.test("a survivor recovers, and the old majority joins it instead of resuming", async (t) => {
    await s3.triarch("recover", "--yes");
    await s3.start("server");
    await s3.kubectl("create", "configmap", "recovered");
    await Promise.all([s1.start("server"), s2.start("server")]);
    await healthy(s1, 3);
    t.same(await configMaps(s2), ["early", "late", "recovered"]);
    t.same([await storesAside(s1), await storesAside(s2)], [1, 1], "the old stores are kept");
  });

  await t.test("a restored server supersedes old servers only while they have no quorum", async (t) => {
    await Promise.all(servers.map((server) => server.crash()));
    await s1.triarch("snapshot", "restore", snapshot);
    await Promise.all([s2.start("server"), s3.start("server")]);
    await s2.kubectl("create", "configmap", "resumed");
    t.match(await s1.try("server"), { exitCode: 1, stderr: /original cluster has responded/ });
    t.same(await configMaps(s3), ["early", "late", "recovered", "resumed"], "they keep serving");

    // s2 keeps running on the old store.
    await s3.crash();
    await until("the restore", patienceMs, () => s1.triarch("snapshot", "restore", snapshot));
    await s1.start("server");
    await s3.start("server");
    await healthy(s1, 3);
    for (const server of servers) t.same(await configMaps(server), ["early"], server.name);
    await t.resolves(runPod(s2, "restored"), "the agent has followed");
  });
});
