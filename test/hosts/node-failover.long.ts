// Node failover on installed hosts: it acts on a lost machine, and on nothing else. BUSY_MINUTES shortens the last part.
import { spawn } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t, { type Test } from "tap";
import type { DrillReport } from "@triarch/drill";
import { LightLab } from "@triarch/lab";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { healthy } from "./servers.ts";
import { WorkerServers } from "./worker-servers.ts";

const busySeconds = 60 * Number(process.env["BUSY_MINUTES"] ?? 60);
const timeout = 5_300_000;
const signs = ["node is unreachable", "lease has run out", "machine is lost", "reached a verdict"];
const labels = { app: "db" };
const spread = {
  maxSkew: 1,
  topologyKey: "kubernetes.io/hostname",
  whenUnsatisfiable: "DoNotSchedule",
  labelSelector: { matchLabels: labels },
};
const container = { name: "db", image: "triarch/busybox:local", command: ["httpd", "-f", "-p", "8080"] };
/** One pod on each server, so that every guard has one to stop and every proxy two nodes to probe. */
const workload = [
  { apiVersion: "v1", kind: "Service", metadata: { name: "db" }, spec: { selector: labels, ports: [{ port: 8080 }] } },
  {
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata: { name: "db" },
    spec: {
      replicas: 3,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [container], topologySpreadConstraints: [spread] } },
    },
  },
];

function checkPassed(t: Test, { drill, result, checks }: DrillReport): void {
  t.equal(result, "passed", `${drill} passes`, { checks });
}

/** The pods' containers, and each log line with which a host has given up on a node or on its own pods. */
async function disturbances({ servers }: WorkerServers): Promise<{ containers: string; lines: string[] }> {
  const [s1] = servers;
  await healthy(s1, servers.length);
  const logs = servers.flatMap(({ dataDir }) =>
    ["kube-proxy", "guard", "controller-manager"].map((name) => readFile(join(dataDir, "logs", `${name}.log`), "utf8")),
  );
  const lines = (await Promise.all(logs)).flatMap((log) => log.split("\n"));
  return {
    containers: await s1.kubectl("get", "pods", "-o", "jsonpath={.items[*].status.containerStatuses[*].containerID}"),
    lines: lines.filter((line) => signs.some((sign) => line.includes(sign))),
  };
}

t.setTimeout(timeout);
t.test("node failover", { timeout, skip: await needs(needsContainers(), needsKubectl()) }, async (t) => {
  const lab = await LightLab.create();
  t.teardown(() => lab.destroy());
  const cluster = await WorkerServers.start(lab);
  const [s1] = cluster.servers;

  await t.test("the server that leads the store and the controllers is unplugged", { timeout }, async (t) => {
    const { leader, report } = await cluster.loseLeader();
    checkPassed(t, report);
    t.match(report.faults, [{ target: leader, kind: "machine-loss" }]);
    const { lines } = await disturbances(cluster);
    for (const sign of signs) t.match(lines.join(), sign, `the logs have: ${sign}`);
  });

  await writeFile(join(s1.folder, "db.json"), JSON.stringify({ apiVersion: "v1", kind: "List", items: workload }));
  await s1.kubectl("apply", "-f", "db.json");
  await s1.kubectl("rollout", "status", "statefulset/db");

  const leavesAllAlone = (name: string, during: (t: Test) => Promise<void>) =>
    t.test(`${name} removes no endpoint and stops no pod`, { timeout }, async (t) => {
      const before = await disturbances(cluster);
      await during(t);
      t.same(await disturbances(cluster), before);
    });
  await leavesAllAlone("an outage that is longer than the lease", async (t) =>
    checkPassed(t, await cluster.drillRemotely("control-plane-outage", "--hold=35s")),
  );
  await leavesAllAlone("overload", async (t) => checkPassed(t, await cluster.drillRemotely("overload")));
  await leavesAllAlone(`${busySeconds} s beside a busy loop on every core`, async (t) => {
    const loops = Array.from({ length: availableParallelism() }, () =>
      spawn("timeout", [String(busySeconds), "sh", "-c", "while :; do :; done"], { stdio: "ignore" }),
    );
    t.teardown(() => loops.forEach((loop) => loop.kill()));
    await delay(busySeconds * 1_000);
  });
});
