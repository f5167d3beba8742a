// Executes every block of the recovery runbook on one cluster in the lab, each procedure on the result of the
// previous one. After each, it compares Secrets, volumes, containers and revocations.
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { needsLab } from "@triarch/lab";
import { configMaps, healthy } from "../hosts/servers.ts";
import { patienceMs } from "../hosts/test-host.ts";
import { HostLab } from "../lab/host-lab.ts";
import { dataDir, type LabHost } from "../lab/lab-host.ts";
import { needs, needsEtcdctl, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { Runbook } from "./procedures.ts";
import { RunbookSite, virtualIp } from "./runbook-site.ts";

const timeout = 1_200_000;
const runbook = new Runbook("recovery-key.md", "copy-and-import.md");
const skip = await needs(needsLab(), needsKubectl(), needsEtcdctl());
const loseStore = (server: LabHost): Promise<string> => server.run(`rm -r ${dataDir}/store`);

async function damageLog({ machine }: LabHost): Promise<void> {
  const folder = machine.disk.path(`${dataDir}/store/member/wal`);
  const file = join(folder, (await readdir(folder)).sort()[0] ?? "");
  await writeFile(file, (await readFile(file)).fill(0xff, 600, 610));
}

/** Creates a ConfigMap, and waits until the server's backups have it. */
async function backedUp(server: LabHost, name: string): Promise<void> {
  await server.kubectl("create", "configmap", name);
  await until(`${name} in the backups`, patienceMs, () =>
    server.run(`triarch snapshot get ${dataDir}/snapshots configmap ${name} --latest | grep ${name}`),
  );
}

t.setTimeout(timeout);
t.test("no procedure uses a command of local clusters", async (t) => {
  t.notMatch(runbook.unfollowed.map(({ commands }) => commands).join(""), /triarch (up|down|member replace)\b/);
});

t.test("the runbook", { timeout, skip }, async (t) => {
  const lab = await HostLab.of(t);
  const site = await RunbookSite.install(lab);
  const { s1, s2, a1 } = site.hosts;
  const [s4, s5] = await Promise.all([lab.addHost("s4", "192.0.2.14"), lab.addHost("s5", "192.0.2.15")]);
  const servers = [s1, s2, s4];
  const KEY = "key";
  const onSite = { KEY, BACKUPS: `${dataDir}/snapshots` };
  const offSite = { KEY, BACKUPS: "backups" };
  const fetchOffSite = async (host: LabHost): Promise<void> => {
    for (const path of Object.values(offSite)) await a1.copyTo(path, host);
  };
  const start = (server: LabHost) => runbook.steps(server, "Start the other servers", ["systemctl start"]);
  const startOthers = () => Promise.all([s2, s4].map(start));
  const procedure = async (name: string, body: (t: Test) => Promise<void>): Promise<void> => {
    if (t.passing()) await t.test(name, { timeout }, body);
  };
  await backedUp(s1, "early");
  // Both restores go back to before the revocations.
  const TIME = new Date().toISOString();
  await site.loseCredentials();

  await procedure("replace a server", async (t) => {
    t.match(
      await s1.triarch("status"),
      /^! s3 is unreachable.*\n {2}see docs\/guides\/troubleshooting\.md#a-member-is-down$/m,
    );
    await runbook.steps(s1, "Replace a server", ["LOST_SERVER=", "member remove"]);
    await runbook.joinServers(s1, [s4], "");
    await runbook.checkResult(s1);
    await site.removalIsKnown(servers);
    await site.compare(t, servers);
  });

  await procedure("export the recovery key", async (t) => {
    t.match(await s1.triarch("snapshot", "schedule"), /every +6h/);
    t.match(await s1.run(`ls ${dataDir}/snapshots`), /\.db\.gz/);
    t.match(
      await runbook.steps(s1, "Export it", ["KEY=", "recovery-key export", "snapshot check"], onSite),
      " 0 unreadable",
    );
    for (const host of [s2, a1]) await s1.copyTo(KEY, host);
    await site.compare(t, servers);
  });

  await procedure("restore in place", async (t) => {
    await site.kubectl("create", "configmap", "unwanted");
    await site.kubectl("delete", "secrets", "-A", "-l", "runbook");
    const section = "Restore in place";
    await runbook.steps(s1, section, ["BACKUPS=", "systemctl stop"], { ...onSite, TIME });
    await t.rejects(runbook.steps(s1, section, ["snapshot restore"]), /still has a quorum/);
    await Promise.all([s2, s4].map((server) => runbook.steps(server, section, ["systemctl stop"])));
    await runbook.steps(s1, section, ["snapshot restore", "systemctl start"]);
    await startOthers();
    t.same(await configMaps(s4), ["early"]);
    await site.compare(t, servers);
  });

  await procedure("restore a namespace", async (t) => {
    await site.kubectl("delete", "namespace", a1.name);
    const parts = ["NAMESPACE=", "--dry-run", '--namespace "$NAMESPACE"\n'];
    await runbook.steps(s2, "Restore a namespace", parts, { ...onSite, TIME, NAMESPACE: a1.name });
    await site.markContainer(a1);
    await site.compare(t, servers);
  });

  await procedure("delete an unreadable object", async (t) => {
    const ROW = "/registry/configmaps/default/broken";
    await s1.run(`. ${dataDir}/etcd.env; etcdctl put "$ROW" garbage`, { ROW });
    t.match((await s1.try("snapshot", "check")).stdout, ROW);
    const parts = ["ROW=", "etcdctl del", "snapshot check"];
    t.match(await runbook.steps(s1, "Delete an unreadable object", parts, { ROW }), " 0 unreadable");
    await site.compare(t, servers);
  });

  await procedure("start a server that has lost its store", async (t) => {
    await s2.crash();
    await loseStore(s2);
    await start(s2);
    await site.compare(t, servers);
  });

  await procedure("recover the quorum", async (t) => {
    await backedUp(s1, "late");
    await Promise.all([s2.crash(), s4.crash()]);
    await loseStore(s4);
    t.match(await runbook.recoverQuorum(s1), "rebuilt from s1");
    await startOthers();
    t.same(await configMaps(s4), ["early", "late"]);
    await site.compare(t, servers);
  });

  await procedure("rebuild from backups", async (t) => {
    await backedUp(s2, "latest");
    await Promise.all(servers.map((server) => server.crash()));
    await s2.copyTo(`${dataDir}/snapshots`, a1, offSite.BACKUPS);
    await Promise.all([s1.machine.unplug(), s2.machine.cutPower(), s4.machine.cutPower()]);
    await fetchOffSite(s5);
    await runbook.rebuild(s5, { ...offSite, HOST_FLAGS: "" });
    // These two ran no pods. docs/install.long.ts deletes nodes that did.
    await runbook.deleteNodes(s5, [s2.name, s4.name]);
    await runbook.steps(a1, "Reconnect the agents", ["--join"], { URL: s5.url });
    t.same(await configMaps(s5), ["early", "late", "latest"]);
    const drill = async (): Promise<void> => {
      // The runbook has its reader wait for this under "Check the result".
      await until("new backups", patienceMs, () => s5.run("triarch status | grep 'restorable to any second'"));
      await runbook.steps(s5, "Rebuild from backups", ["drill run"]);
    };
    await Promise.all([site.compare(t, [s5], [a1]), drill()]);
  });

  await procedure("repair a single server", async (t) => {
    await s5.run("systemctl stop triarch-server");
    await damageLog(s5);
    t.match(
      await runbook.steps(s5, "Repair a single server", ["triarch repair", "systemctl start"]),
      "is damaged at byte",
    );
    await site.compare(t, [s5], [a1]);
  });

  await procedure("rejoin a server", async (t) => {
    await s1.machine.plug();
    await runbook.steps(s1, "Rejoin a server", ["--rejoin"], { URL: s5.url });
    await site.compare(t, [s5, s1]);
  });

  await procedure("recover the quorum from a survivor on another host, which keeps running", async (t) => {
    await s5.crash();
    await loseStore(s5);
    t.match(await runbook.recoverQuorum(s5), "rebuilt from s1");
    await healthy(s5, 2);
    await site.compare(t, [s5, s1]);
  });

  const compareSeparate = async (t: Test, other: LabHost): Promise<void> => {
    await other.kubectl("create", "configmap", "separate");
    t.same(await configMaps(s5), ["early", "late", "latest"], "its writes do not reach the original");
    t.notMatch(await other.run("ip address"), virtualIp);
    await site.compare(t, [s5, s1]);
    await other.machine.cutPower();
  };

  const restoreAndStart = ["ADDRESS=", "snapshot restore", "service install"];

  await procedure("make a test copy", async (t) => {
    const copy = await lab.addHost("copy", "192.0.2.16");
    await fetchOffSite(copy);
    await runbook.steps(copy, "Make a test copy", restoreAndStart, { ...offSite, ADDRESS: copy.address });
    const passwords = ["get", "secrets", "-A", "-l", "runbook", "-o", "jsonpath={..password}"];
    t.equal(await copy.kubectl(...passwords), await s5.kubectl(...passwords), "the copy reads the Secrets");
    const onOriginal = ["--server", s5.url, "--insecure-skip-tls-verify", ...passwords];
    await t.rejects(copy.kubectl(...onOriginal), /must be logged in/, "its kubeconfig does not open the original");
    await runbook.steps(copy, "Make a test copy", ["NAMESPACE="], { NAMESPACE: a1.name });
    t.equal(await copy.kubectl("get", "namespaces", "-l", "!triarch.dev/held", "-o", "name"), `namespace/${a1.name}`);
    await compareSeparate(t, copy);
  });

  // real-snapshots.long.ts imports the snapshots of real Kubernetes releases.
  await procedure("import a cluster", async (t) => {
    const imported = await lab.addHost("imported", "192.0.2.17");
    const files = { SNAPSHOT: "etcd.db", ENCRYPTION: "keys.json", PKI: "pki" };
    await s5.run(
      `triarch snapshot save etcd.db; triarch secrets-encryption export > keys.json; cp -a ${dataDir}/pki .`,
    );
    for (const path of Object.values(files)) await s5.copyTo(path, imported);
    const values = { ...files, PODS: "10.244.0.0/16", ADDRESS: imported.address };
    const follow = () => runbook.steps(imported, "Import a Kubernetes cluster", restoreAndStart, values);
    await t.rejects(follow(), /still has a quorum/, "the snapshot is of a triarch cluster that runs");
    const original = [s5.address, s1.address, virtualIp];
    for (const address of original) await imported.run(`ip route add unreachable ${address}`);
    await follow();
    await site.compareAccess(t, imported);
    await compareSeparate(t, imported);
  });

  await procedure("give up a lost volume", async (t) => {
    const claim = "s1/data-db-0";
    const volume = await site.kubectl("-n", "s1", "get", "pvc", "data-db-0", "-o", "jsonpath={.spec.volumeName}");
    await s1.run(`rm -r ${dataDir}/kubelet/local-path/${volume}`);
    await site.kubectl("-n", "s1", "delete", "pod", "db-0");
    await until("status to name the claim", patienceMs, async () => {
      const { stdout } = await s5.try("status");
      return stdout.includes(`triarch volume accept-empty ${claim}`) || undefined;
    });
    await s5.triarch("volume", "accept-empty", claim);
    t.equal(await site.inPod(s1, "ls -A /data; echo end"), "end");
  });

  t.same(runbook.unfollowed, [], "every block has been executed");
});
