// Standbys, drains, moves and promotions, on a local cluster with containers. The pod writes to two volumes in turn.
import { mkdtemp, readFile, readlink, rm, writeFile } from "node:fs/promises";
import t from "tap";
import {
  copyReportOf,
  holdingOf,
  localPathNode,
  type Node,
  type PersistentVolume,
  type Pod,
} from "@triarch/apimachinery";
import type { Forecast } from "@triarch/forecast";
import { localImage, runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { TestCluster } from "../support/cluster.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const [timeout, patienceMs] = [480_000, 90_000];
/** `log` is never behind `data`, and at most one write ahead. Each start notes what it has found, outside the volumes. */
const program = `trap exit TERM; n=$(cat /data/count || echo 0); echo start $n $(cat /log/count || echo 0)
  [ -e /data/table ] || head -c 9000000 /dev/urandom > /data/table
  put() { echo $n > $1/next; mv $1/next $1/count; }
  while :; do n=$((n + 1)); put /log; put /data; echo $n | dd of=/data/table bs=4k seek=$((n % 2000)) conv=notrunc 2>/dev/null; echo ack $n; sleep 0.1; done`;
const claimOf = (name: string) => ({
  metadata: { name, annotations: { "triarch.dev/standby": "15s" } },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "100Mi" } } },
});
const setOf = (journal: string) => ({
  apiVersion: "apps/v1",
  kind: "StatefulSet",
  metadata: { name: "db" },
  spec: {
    selector: { matchLabels: { app: "db" } },
    template: {
      metadata: { labels: { app: "db" } },
      spec: {
        containers: [
          {
            name: "db",
            image: localImage,
            command: ["sh", "-c", `exec >> /journal/journal; ${program}`],
            volumeMounts: ["data", "log", "journal"].map((name) => ({ name, mountPath: `/${name}` })),
          },
        ],
        volumes: [{ name: "journal", hostPath: { path: journal } }],
      },
    },
    volumeClaimTemplates: ["data", "log"].map(claimOf),
  },
});

t.setTimeout(timeout);
const skip = await needs(needsContainers(), needsKubectl());
await t.test("volumes follow their pod", { timeout, skip }, async (t) => {
  const cluster = await TestCluster.create({ runtime: "docker", basePort: 26_800, masters: 1, workers: 3 });
  t.teardown(() => cluster.destroy());
  // A hostPath elsewhere would tie the pod to its machine.
  const journalFolder = await mkdtemp("/run/triarch-test-");
  t.teardown(() => rm(journalFolder, { recursive: true }));
  await cluster.up(["--no-example", "--node-failover=5s"]);
  const kubectl = (command: string) => cluster.mustKubectl(command.split(" "));
  const volumes = async () => (await cluster.get<{ items: PersistentVolume[] }>("pv")).items;
  const holders = async () => [...new Set((await volumes()).map(localPathNode))].join();
  const journal = async () =>
    (await readFile(`${journalFolder}/journal`, "utf8").catch(() => "")).split("\n").slice(0, -1);
  /** For each start: the last acknowledged write before it, and what it has found in the two volumes. */
  const starts = async () => {
    let acknowledged = 0;
    return (await journal()).flatMap((line) => {
      const [word, data, log] = line.split(" ");
      if (word === "ack") acknowledged = Number(data);
      return word === "start" ? [{ acknowledged, data: Number(data), log: Number(log) }] : [];
    });
  };
  const nextStart = async (count: number) => until("a start", patienceMs, async () => (await starts())[count], 100);
  const hasEveryWrite = ({ acknowledged, data, log }: Awaited<ReturnType<typeof nextStart>>) =>
    data >= acknowledged && acknowledged > 0 && log - data <= 1 && log >= data;
  /** @returns the node that has a standby of both, which is later than this call */
  const standby = async () => {
    const sinceMs = Date.now();
    return until("a current standby", patienceMs, async () => {
      const all = await volumes();
      const name = holdingOf(all[0] ?? {})?.standby;
      const node = name === undefined ? undefined : await cluster.get<Node>("node", name);
      return all.length === 2 && all.every((one) => (copyReportOf(node, one)?.atMs ?? 0) > sinceMs) ? name : undefined;
    });
  };
  const volume = (...args: string[]) => cluster.triarch(["volume", ...args], { timeoutMs: patienceMs });
  const { clusterId } = await cluster.status();
  const plug = async (node: string, state: "up" | "down") => {
    const text = `index=$(ip -n "$0" -o link show eth0 | grep -oP '@if\\K\\d+')
      ip link set "$(ip -o link | grep -oP "^$index: \\K[^@]+")" "$1"`;
    await runCommand("bash", ["-ec", text, `tri${clusterId}-${node}`, state], { platform });
  };

  await writeFile(cluster.file("db.json"), JSON.stringify(setOf(journalFolder)));
  await kubectl(`apply -f ${cluster.file("db.json")}`);
  await nextStart(0);
  const [first, second] = [await holders(), await standby()];
  const third = ["w1", "w2", "w3"].find((name) => name !== first && name !== second)!;

  await t.test("a drain ends when the volumes have left, and loses no write", async (t) => {
    await kubectl(`drain ${first} --ignore-daemonsets`);
    t.equal(await holders(), second);
    t.ok(hasEveryWrite(await nextStart(1)));
    t.equal((await cluster.get<Pod>("pod", "db-0")).spec?.nodeName, second);
    await kubectl(`uncordon ${first}`);
    t.equal(await standby(), first, "the old copy is the standby");
  });

  await cluster.mustTriarch(["snapshot", "save", cluster.file("snapshot")]);

  await t.test("a move goes to any node, also if both kubelets die during it", async (t) => {
    const moved = volume("move", "default/data-db-0", "--node", third);
    const isStopping = async () =>
      (await volumes()).some((one) => holdingOf(one)?.handover?.phase !== "copying" && holdingOf(one)?.handover);
    await until("the stop", patienceMs, async () => (await isStopping()) || undefined, 50);
    await Promise.all([second, third].map((name) => cluster.kill(`${name}-kubelet`)));
    t.match(await moved, { exitCode: 0, stdout: /log-db-0/ });
    t.ok(hasEveryWrite(await nextStart(2)));
    t.equal(await holders(), third);
  });

  await t.test("a restore to before that leaves the volumes where their files are", async (t) => {
    await cluster.mustTriarch(["down"]);
    await cluster.mustTriarch(["snapshot", "restore", cluster.file("snapshot")]);
    await cluster.up(["--no-example"]);
    t.ok(hasEveryWrite(await nextStart(3)));
    t.equal(await holders(), third);
  });

  await t.test("the standby of a lost machine takes over once its pod has stopped", async (t) => {
    await kubectl("annotate pvc --all triarch.dev/promote-within=3m");
    // The pod is fenced only from the next renewal of its node's guard.
    await until("the forecast of a promotion", patienceMs, async () => {
      const { losses } = JSON.parse((await cluster.triarch(["forecast", "-o", "json"])).stdout) as Forecast;
      const claims = losses.find(({ name }) => name === third)?.claims ?? [];
      return claims.filter(({ standby }) => standby?.isAutomatic).length === 2 || undefined;
    });
    const next = await standby();
    t.match(await volume("promote", "default/log-db-0", "--yes"), { exitCode: 1, stderr: /ready and has its files/ });
    const before = Number((await journal()).at(-1)?.split(" ")[1]);
    await plug(third, "down");
    const start = await nextStart(4);
    t.equal(await holders(), next);
    t.ok(start.log - start.data <= 1 && start.log >= start.data, "the two volumes are of one moment", start);
    t.ok(start.data > before - 150 && start.data < start.acknowledged, "at most 15 s before the loss", start);
    await plug(third, "up");
    await until(
      "the files aside",
      patienceMs,
      async () => /aside/.exec((await volume("list", "default/data-db-0")).stdout)?.[0],
    );
    await cluster.mustTriarch([
      "volume",
      "restore",
      "default/data-db-0",
      "--set-aside",
      "--to-dir",
      cluster.file("later"),
    ]);
    t.ok(
      Number(await readFile(cluster.file("later/data/count"), "utf8")) >= start.acknowledged,
      "its later writes can be fetched",
    );
    t.match(await volume("discard", "default/data-db-0", "--yes"), { exitCode: 0 });
    const acks = (await journal())
      .map((line) => line.split(" "))
      .map(([word, count]) => [word, Number(count)] as const);
    const breaks = acks.filter(([word, count], index) => word === "ack" && count !== acks[index - 1]![1] + 1);
    t.same(breaks, [], "there was one writer at any time");
  });

  await t.test("a move converts a plain directory, on its own node", async (t) => {
    const [holder, count] = [await holders(), (await starts()).length];
    await kubectl("scale sts db --replicas=0");
    await kubectl("wait --for=delete pod/db-0");
    const paths = (await volumes()).map(({ spec }) => spec!.local!.path);
    const unpool = 'for path; do cp -aT "$path/." "$path.plain"; rm "$path"; mv "$path.plain" "$path"; done';
    await runCommand("sh", ["-ec", unpool, "sh", ...paths], { platform });
    await cluster.kill(`${holder}-kubelet`);
    await kubectl("scale sts db --replicas=1");
    await nextStart(count);
    await until(
      "the report",
      patienceMs,
      async () => (await volumes()).every((one) => holdingOf(one)?.obstacle?.code === "plain") || undefined,
    );
    t.match(await volume("move", "default/data-db-0", "--node", holder), { exitCode: 0 });
    t.ok(hasEveryWrite(await nextStart(count + 1)));
    t.match(await Promise.all(paths.map((path) => readlink(path))), [/^\.pool/, /^\.pool/]);
  });
  if (!t.passing()) {
    t.comment("%s", await kubectl("get events --sort-by=.metadata.resourceVersion"));
    t.comment("%s", (await cluster.triarch(["status"])).stdout);
  }
});
