// The exec provider on installed servers, and the drills that need zones, plans and schedules.
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import t from "tap";
import type { DrillReport } from "@triarch/drill";
import { hasCommand } from "@triarch/machine";
import type { DrillRecord } from "@triarch/objects";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { top } from "../support/cluster.ts";
import { poolManifest, poolStatus, untilPoolHas } from "../support/node-pool.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { FakeCloud } from "./fake-cloud.ts";
import { formCluster, healthy } from "./servers.ts";
import { patienceMs, TestHost } from "./test-host.ts";

const timeout = 900_000;
const subnet = "127.0.99";
const skip = await needs(needsKubectl());
const asRoot = process.getuid?.() !== 0 && "needs root";

t.setTimeout(timeout);
t.test("pools and drills on three servers", { timeout, skip }, async (t) => {
  const create = (name: string, number: number) => TestHost.create({ name, address: `${subnet}.${number}` });
  const [s1, s2, s3, other] = await Promise.all([create("s1", 1), create("s2", 2), create("s3", 3), create("x", 4)]);
  const slots = [11, 12, 13, 14].map((number) => ({ address: `${subnet}.${number}`, program: triarchProgram(top) }));
  const cloud = await FakeCloud.create(slots);
  t.teardown(async () => {
    await Promise.all([s1, s2, s3, other].map((host) => host.destroy()));
    await cloud.destroy();
  });
  const flags = ["--allow-faults", "--providers-dir", cloud.folder];
  await formCluster([s1, s2, s3], (host) => [...host.onLoopback, ...flags, "--zone", `zone-${host.name}`]);
  await healthy(s1, 3);
  const kubectl = (...args: string[]) => s1.kubectl(...args);
  const withFile = async (content: string): Promise<string> => {
    await writeFile(join(s1.folder, "input"), content);
    return join(s1.folder, "input");
  };
  const drill = async (...args: string[]) => {
    const { stdout, stderr } = await s1.try("drill", "run", ...args, "--yes", "-o", "json");
    assert.notEqual(stdout, "", stderr);
    const report = JSON.parse(stdout) as DrillReport;
    return { ...report, unpassed: report.checks.filter(({ result }) => result !== "passed") };
  };

  await t.test("a create call that hangs leaks no machine, and its token admits no other host", async (t) => {
    await cloud.hangOnce();
    const provider = { type: "exec", name: "fake", timeout: "25s" };
    await kubectl("apply", "-f", await withFile(poolManifest({ size: 1, provider, zones: ["zone-s1"] })));
    const hung = await until("a machine", patienceMs, async () => (await cloud.machines())[0]);
    const { token } = JSON.parse(await until("its token", patienceMs, () => cloud.configOf(hung))) as { token: string };
    const joining = [
      "agent",
      "--join",
      s1.address,
      "--token",
      token,
      "--bind-address",
      other.address,
      "--runtime",
      "hollow",
    ];
    t.match((await other.try(...joining, "--name", "x")).stderr, `only for the host ${hung}`);
    const failure = await until(
      "the timeout",
      patienceMs,
      async () => {
        const status = await poolStatus(kubectl);
        return status?.state === "Failing" ? status.message : undefined;
      },
      1_000,
    );
    t.match(failure, /create was stopped: no result after 25 s/);
    // The next leader has only the status.
    await s1.triarch("move-leader");
    const names = await untilPoolHas(kubectl, 1, [hung]);
    t.strictSame(await cloud.machines(), names);
    t.notMatch(await s1.triarch("token", "list"), "NodePool", "no token outlives its use");
  });

  await t.test("zone-loss", { skip: asRoot }, async (t) => {
    const { unpassed, faults, leaderBefore, leaderAfter } = await drill("zone-loss");
    t.strictSame(unpassed, []);
    t.ok(faults.some(({ target }) => target === leaderBefore));
    t.not(leaderAfter, leaderBefore);
  });

  await t.test("clock-skew", { skip: asRoot || (!(await hasCommand("faketime")) && "needs faketime") }, async (t) => {
    t.strictSame((await drill("clock-skew")).unpassed, []);
  });

  await t.test("a plan with a probe", async (t) => {
    let requests = 0;
    const shop = createServer((_request, response) => response.writeHead(++requests === 10 ? 503 : 200).end("open"));
    await once(shop.listen(0, "127.0.0.1"), "listening");
    t.teardown(() => void shop.close());
    const url = `http://127.0.0.1:${(shop.address() as AddressInfo).port}/`;
    const steps = [{ inject: "kill", target: "leader" }, { wait: "2s" }, { inject: "hang", target: "leader" }];
    const plan = { name: "checkout", steps, probes: [{ name: "shop", url, contains: "open", timeout: "30s" }] };
    const rejected = await drill("--plan", await withFile(JSON.stringify(plan)));
    t.match(rejected.unpassed[0], { result: "failed", detail: /would end the quorum/ });
    t.match(rejected.unpassed.at(-1), { name: "probe shop", result: "failed", detail: /^1 of \d+ requests.*HTTP 503/ });
    const healing = { ...plan, steps: steps.toSpliced(2, 0, { heal: true } as never) };
    const { unpassed, faults, probes } = await drill("--plan", await withFile(JSON.stringify(healing)));
    t.strictSame([unpassed, faults.map(({ kind }) => kind), probes?.[0]?.failedRequests], [[], ["kill", "hang"], 0]);
  });

  await t.test("a scheduled drill runs once in its window, and is a metric", async (t) => {
    t.match((await s1.try("drill", "schedule", "leader-kill", "--cron", "daily", "--yes")).stderr, /five cron fields/);
    const now = new Date();
    await s1.triarch(
      "drill",
      "schedule",
      "leader-kill",
      "--cron",
      `${now.getUTCMinutes()} ${now.getUTCHours()} * * *`,
      "--yes",
    );
    const history = await until(
      "its result",
      240_000,
      async () => {
        const [found] = JSON.parse(await s1.triarch("drill", "history", "leader-kill", "-o", "json")) as {
          history: DrillRecord[];
        }[];
        return found?.history.length ? found.history : undefined;
      },
      5_000,
    );
    t.match(history, [{ result: "passed", message: "", window: String, figures: { lostWrites: 0 } }]);
    await until(
      "the turn to end",
      patienceMs,
      async () =>
        (await kubectl(
          "get",
          "cluster.triarch.dev",
          "default",
          "-o",
          "jsonpath={.status.operations.progress.drill}",
        )) === "" || undefined,
    );
    const metrics = await kubectl("get", "--raw", "/metrics");
    for (const name of ["leader-kill", "checkout"])
      t.match(metrics, new RegExp(`^triarch_drill_last_passed.*"${name}".* 1$`, "m"));
  });

  await t.test("deleting the pool deletes its machines", async (t) => {
    await kubectl("delete", "nodepool", "web");
    t.strictSame([await cloud.machines(), await kubectl("get", "nodes", "-o", "name")], [[], ""]);
  });
});
