// Administration from a machine that has only a kubeconfig.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { connectWith } from "@triarch/access";
import type { ClusterStatus } from "@triarch/admin";
import { resourceRefs } from "@triarch/client";
import { callPeer } from "@triarch/host";
import { clusterPaths, kubeconfigOf, readTls } from "@triarch/host-files";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { must, top } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";
import { until } from "../support/until.ts";
import { startLoopbackCluster } from "./loopback-cluster.ts";
import { patienceMs } from "./test-host.ts";

const timeout = 300_000;

t.setTimeout(timeout);
t.test("remote administration", { timeout }, async (t) => {
  const { s1, s2, s3, a1 } = await startLoopbackCluster(t, "127.0.72", ["--allow-faults"]);
  const cwd = await mkdtemp(join(tmpdir(), "triarch-laptop-"));
  t.teardown(() => rm(cwd, { recursive: true }));
  await writeFile(join(cwd, "admin"), await s2.triarch("kubeconfig"));
  await writeFile(join(cwd, "alice"), await s2.triarch("kubeconfig", "--user", "alice", "--group", "dev"));
  const run = (environment: readonly string[], args: readonly string[]) =>
    runProgram("env", ["-u", "TRIARCH_DATA_DIR", ...environment, process.execPath, triarchProgram(top), ...args], {
      cwd,
      timeoutMs: patienceMs,
    });
  const attempt = (...args: string[]) => run([], [...args, "--kubeconfig", "admin"]);
  const remote = async (...args: string[]) => must(args.join(" "), await attempt(...args));

  await t.test("a node and an ordinary user are rejected", async (t) => {
    for (const file of ["alice", kubeconfigOf(clusterPaths(a1.dataDir), "a1-kubelet")])
      t.match(await run([], ["member", "list", "--kubeconfig", file]), { exitCode: 1, stderr: /system:masters/ });
    const tls = await readTls(clusterPaths(a1.dataDir), "a1-kubelet");
    await t.rejects(callPeer(`https://${s1.address}:6443`, tls, "snapshots", {}), /system:masters/);
  });

  await t.test("status, also through $KUBECONFIG", async (t) => {
    const { stdout } = await run(["KUBECONFIG=admin"], ["status", "-o", "json"]);
    t.match(JSON.parse(stdout), {
      available: true,
      failuresTolerated: 1,
      members: { length: 3 },
      problems: { length: 0 },
    });
  });

  await t.test("snapshots", async (t) => {
    const client = await connectWith(s1.kubeconfig, "test");
    t.teardown(() => client.close());
    const key = { namespace: "default", name: "kept" };
    await client.create(resourceRefs.configMaps, { metadata: key });
    await remote("snapshot", "save", "saved.db");
    await client.delete(resourceRefs.configMaps, key);
    t.match(await remote("snapshot", "diff", "saved.db", "-n", "default"), "- configmaps default/kept");
    await remote("snapshot", "restore", "saved.db", "-n", "default");
    t.match(await client.get(resourceRefs.configMaps, key), { metadata: key });
    t.match(JSON.parse(await remote("snapshot", "schedule", "--every", "2h", "-o", "json")), {
      schedule: { intervalMs: 7_200_000, directory: join(s2.dataDir, "snapshots") },
    });
    t.match(await remote("snapshot", "list", "--directory", join(s1.dataDir, "snapshots")), /SERVER\ntriarch-.* s\d/);
    t.match(await attempt("snapshot", "save", "b", "--bundle"), { exitCode: 1, stderr: /run the command on a server/ });
    t.match(await attempt("snapshot", "restore", "saved.db"), { exitCode: 2, stderr: /on its own machine/ });
  });

  await t.test("a drill reaches every supervisor, and requires confirmation", async (t) => {
    t.match(await attempt("drill", "run", "follower-kill"), { exitCode: 2, stderr: /disrupts the cluster of .*s3/ });
  });

  await t.test("members, and status without a quorum", async (t) => {
    t.match(await attempt("member", "add", "s4"), { exitCode: 2, stderr: /joins from its own machine/ });
    t.match(await remote("move-leader", "s3"), "s3 leads");
    t.notMatch(await remote("member", "remove", "s2"), / s2 /);
    await s3.crash();
    const status = await until("the lost quorum", patienceMs, async () => {
      const { exitCode, stdout } = await attempt("status", "-o", "json");
      return exitCode === 1 ? (JSON.parse(stdout) as ClusterStatus) : undefined;
    });
    t.match(status, { failuresTolerated: null, problems: [/^quorum is lost/] });
  });
});
