// Causes problems in a cluster of three servers, reads them as an administrator and as the guide's reader, and runs
// the remedies as `status` prints them.
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import t from "tap";
import type { ClusterStatus } from "@triarch/admin";
import { findKubectl } from "../../tools/test/client-programs.ts";
import { runBlocks, shellBlocks } from "../docs/shell-blocks.ts";
import { top } from "../support/cluster.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { needs, needsKubectl, needsNamespaces } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { formCluster, healthy, statusPollMs } from "./servers.ts";
import { patienceMs, TestHost } from "./test-host.ts";

const options = { timeout: 480_000, skip: await needs(needsNamespaces(), needsKubectl()) };
if (!options.skip) enterOwnNetwork(["192.0.2.1", "192.0.2.2", "192.0.2.3"]);
t.setTimeout(options.timeout);

const asReader = ["--kubeconfig", "alice.kubeconfig"];
const labels = { app: "ledger" };
const ledger = {
  apiVersion: "apps/v1",
  kind: "StatefulSet",
  metadata: { name: "ledger" },
  spec: {
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: {
        nodeSelector: { "kubernetes.io/hostname": "s3" },
        containers: [{ name: "c", image: "i", volumeMounts: [{ name: "data", mountPath: "/data" }] }],
      },
    },
    volumeClaimTemplates: [
      {
        metadata: { name: "data" },
        spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
      },
    ],
  },
};

async function check(host: TestHost, ...flags: string[]) {
  const { exitCode, stdout, stderr } = await host.try("status", "--check", "-o", "json", ...flags);
  assert.notEqual(stdout, "", stderr);
  return { ...(JSON.parse(stdout) as ClusterStatus), exitCode, stderr };
}

function problemOn(host: TestHost, code: string) {
  const find = async () =>
    (await check(host)).problemDetails.find((problem) => problem.code === code) ?? assert.fail(code);
  return until(`the problem ${code}`, patienceMs, find, statusPollMs);
}

/** Runs the last command that a remedy names. */
function follow(host: TestHost, { remedy = "" }: { readonly remedy?: string }) {
  const [program, ...args] = remedy.split("`").at(-2)?.split(" ") ?? [];
  return program === "kubectl" ? host.kubectl(...args) : host.triarch(...args);
}

async function freeze(...hosts: TestHost[]): Promise<Disposable> {
  const pids = (await Promise.all(hosts.map((host) => host.pids()))).flat();
  for (const pid of pids) process.kill(pid, "SIGSTOP");
  return { [Symbol.dispose]: () => pids.forEach((pid) => process.kill(pid, "SIGCONT")) };
}

t.test("status is true, and its remedies work", options, async (t) => {
  const create = (index: number) => TestHost.create({ name: `s${index}`, address: `192.0.2.${index}` });
  const [s1, s2, s3] = [await create(1), await create(2), await create(3)];
  t.teardown(() => Promise.all([s1, s2, s3].map((host) => host.destroy())));
  await formCluster([s1, s2, s3], (host) => [...host.onLoopback, ...(host === s3 ? ["--worker"] : [])]);
  await writeFile(join(s1.folder, "ledger.json"), JSON.stringify(ledger));
  await s1.kubectl("apply", "--validate=false", "-f", "ledger.json");
  await s1.kubectl("rollout", "status", "statefulset/ledger");
  await healthy(s1, 3);
  t.has(await check(s1), { exitCode: 0, problems: [] });

  await t.test("the guide's reader sees the same, and what is unknown", async (t) => {
    await writeFile(join(s1.folder, "alice.kubeconfig"), await s1.triarch("kubeconfig", "--user", "alice"));
    const kubectl = `${(await findKubectl(top)) ?? "kubectl"} --cache-dir cache`;
    const blocks = shellBlocks(await readFile(join(top, "docs/guides/credentials.md"), "utf8"))
      .filter(({ section }) => section === "Let a person read the status")
      .map((block) => ({
        ...block,
        commands: block.commands.replace("/var/lib/triarch", s1.dataDir).replace(/^kubectl/m, kubectl),
      }));
    t.equal((await runBlocks(blocks, { cwd: s1.folder, env: {}, timeoutMs: patienceMs })).exitCode, 0);
    const status = await until("the reader's members", patienceMs, async () => {
      const found = await check(s1, ...asReader);
      assert.equal(found.failuresTolerated, 1);
      return found;
    });
    t.has(status, { exitCode: 4, available: true, nodes: [{ name: "s3", ready: true }] });
    t.strictSame(status.problems, []);
    t.strictSame(status.unknown, [
      "the reports on manifests",
      "the store's revisions and alarms",
      "the servers' keys",
      "the backups' age and destinations",
    ]);
    const lossesOf = async (...flags: string[]): Promise<unknown> =>
      (JSON.parse((await s1.try("forecast", "-o", "json", ...flags)).stdout) as { losses: unknown }).losses;
    t.strictSame(await lossesOf(...asReader), await lossesOf());
    const rules = await s1.kubectl("auth", "can-i", "--list", "--as", "alice");
    t.notMatch(rules, /secrets|update|patch|delete|\[\*\]/);
  });

  await t.test("a workload waits for a cordoned machine", async (t) => {
    await s1.kubectl("drain", "s3");
    const problem = await problemOn(s1, "workloadDown");
    t.match(problem, { subject: "machine/s3", message: "StatefulSet default/ledger is down" });
    t.has(await check(s1, ...asReader), { exitCode: 3, problemDetails: [problem] });
    t.equal((await s1.try("status")).exitCode, 0, "only --check fails for a problem");
    t.match(await s1.try("forecast"), { exitCode: 1, stdout: /Down now.*StatefulSet\/ledger +it waits for s3/s });
    await follow(s1, problem);
    await healthy(s1, 3);
  });

  await t.test("the reader does not see a frozen server as a follower", async (t) => {
    await s1.triarch("move-leader", "s1");
    using _frozen = await freeze(s2);
    const { exitCode, members, problemDetails } = await check(s1, ...asReader);
    t.equal(members.find(({ name }) => name === "s2")?.role, "unreachable");
    t.match({ exitCode, problemDetails }, { exitCode: 3, problemDetails: [{ code: "member", subject: "machine/s2" }] });
  });

  await t.test("a slow response is no lost quorum, and a lost one is reported", async (t) => {
    await healthy(s1, 3);
    let reading: ReturnType<typeof check>;
    {
      using _slow = await freeze(s1, s2, s3);
      reading = check(s1);
      await sleep(3_000);
    }
    t.notMatch((await reading).problems.join(), "quorum is lost");
    await healthy(s1, 3);
    using _lost = await freeze(s2, s3);
    const { exitCode, problemDetails, stderr } = await check(s1);
    t.equal(exitCode, 1);
    t.match(problemDetails[0]?.message, "quorum is lost");
    t.strictSame([...new Set(problemDetails.map(({ subject }) => subject))], ["quorum"]);
    t.match(stderr, "Waiting for the servers to respond");
    t.has(await check(s1, ...asReader), { exitCode: 1, problemDetails: [{ subject: "quorum" }] });
  });

  await t.test("a maintenance ends when the node is ready", async (t) => {
    await healthy(s1, 3);
    const begun = await s1.try("host", "maintenance", "s3", "on", "--accept-downtime");
    t.match(begun, { exitCode: 0, stderr: "s3 keeps the files of default/data-ledger-0" });
    const problem = await problemOn(s1, "workloadDown");
    await s3.stop();
    const early = await s1.try("host", "maintenance", "s3", "off", "--timeout", "8s");
    t.match(early, { exitCode: 1, stderr: "the maintenance has ended, but node s3 is not ready" });
    s3.launch("server");
    await follow(s1, problem);
    t.has(await check(s1), { nodes: [{ name: "s3", ready: true }] });
    await healthy(s1, 3);
  });

  await t.test("a lost server is removed as the runbook says", async (t) => {
    await s2.crash();
    await follow(s1, await problemOn(s1, "member"));
    t.strictSame(
      (await healthy(s1, 2)).members.map(({ name }) => name),
      ["s1", "s3"],
    );
  });
});
