// Executes every block of the recovery runbook on one cluster of installed servers, each procedure on the result of the
// previous one. After each, it compares Secrets, volumes, containers and revocations.
import { cp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { Lab, needsLab } from "../hosts/lab.ts";
import { configMaps, healthy } from "../hosts/servers.ts";
import { patienceMs, type TestHost } from "../hosts/test-host.ts";
import { needs, needsContainers, needsEtcdctl, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { Runbook, runScript } from "./procedures.ts";
import { Site, urlOf, virtualIp } from "./runbook-site.ts";

const timeout = 1_200_000;
const runbook = new Runbook();
const skip = await needs(needsLab(), needsContainers(), needsKubectl(), needsEtcdctl());
const loseStore = ({ dataDir }: TestHost): Promise<void> => rm(join(dataDir, "store"), { recursive: true });

async function damageLog({ dataDir }: TestHost): Promise<void> {
  const folder = join(dataDir, "store/member/wal");
  const file = join(folder, (await readdir(folder)).sort()[0] ?? "");
  await writeFile(file, (await readFile(file)).fill(0xff, 600, 610));
}

/** Creates a ConfigMap, and waits until the server's backups have it. */
async function backedUp(server: TestHost, name: string): Promise<void> {
  await server.kubectl("create", "configmap", name);
  await until(`${name} in the backups`, patienceMs, () =>
    runScript(server, `triarch snapshot get "$BACKUPS" configmap ${name} --latest | grep ${name}`),
  );
}

t.setTimeout(timeout);
t.test("no procedure uses a command of local clusters", async (t) => {
  t.notMatch([...runbook.blocks.values()].join(""), /triarch (up|down|member replace)\b/);
});

t.test("the runbook", { timeout, skip }, async (t) => {
  const lab = new Lab();
  t.teardown(() => lab.destroy());
  const site = await Site.install(lab);
  const { s1, s2, a1 } = site.hosts;
  const [s4, s5] = [await lab.addHost("s4", "192.0.2.14"), await lab.addHost("s5", "192.0.2.15")];
  const servers = [s1, s2, s4];
  const KEY = site.file("key");
  const offSite = { KEY, BACKUPS: site.file("backups") };
  const startOthers = () => Promise.all([s2, s4].map((server) => runbook.run("Start the other servers", server)));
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
    const [TOKEN = ""] = /triarch1:\S+/.exec(await runbook.run("Replace a server", s1, { NAME: "s3" })) ?? [];
    await runbook.run("Replace a server, step 2", s4, { URL: urlOf(s1), TOKEN });
    await site.removalIsKnown(servers);
    await site.compare(t, servers);
  });

  await procedure("export the recovery key", async (t) => {
    t.match(await s1.triarch("snapshot", "schedule"), /every +6h/);
    t.match((await readdir(join(s1.dataDir, "snapshots"))).join(), /\.db\.gz/);
    t.match(await runbook.run("Export it", s1, { KEY }), " 0 unreadable");
    await site.compare(t, servers);
  });

  await procedure("restore in place", async (t) => {
    await site.kubectl("create", "configmap", "unwanted");
    await site.kubectl("delete", "secrets", "-A", "-l", "runbook");
    await runbook.run("Restore in place", s1);
    await t.rejects(runbook.run("Restore in place, step 2", s1, { TIME, KEY }), /still has a quorum/);
    await Promise.all([s2, s4].map((server) => runbook.run("Restore in place", server)));
    await runbook.run("Restore in place, step 2", s1, { TIME, KEY });
    await startOthers();
    t.same(await configMaps(s4), ["early"]);
    await site.compare(t, servers);
  });

  await procedure("restore a namespace", async (t) => {
    await site.kubectl("delete", "namespace", a1.name);
    await runbook.run("Restore a namespace", s2, { TIME, KEY, NAMESPACE: a1.name });
    await site.markContainer(a1);
    await site.compare(t, servers);
  });

  await procedure("delete an unreadable object", async (t) => {
    const ROW = "/registry/configmaps/default/broken";
    await runScript(s1, '. "$DIR/etcd.env"; etcdctl put "$ROW" garbage', { ROW });
    t.match((await s1.try("snapshot", "check")).stdout, ROW);
    await runbook.run("Delete an unreadable object", s1, { ROW });
    t.match(await s1.triarch("snapshot", "check"), " 0 unreadable");
    await site.compare(t, servers);
  });

  await procedure("start a server that has lost its store", async (t) => {
    await s2.crash();
    await loseStore(s2);
    await runbook.run("Start the other servers", s2);
    await site.compare(t, servers);
  });

  await procedure("recover the quorum", async (t) => {
    await backedUp(s1, "late");
    await Promise.all([s2.crash(), s4.crash()]);
    await loseStore(s4);
    t.match(await runbook.run("Recover the quorum", s1), "rebuilt from s1");
    await startOthers();
    t.same(await configMaps(s4), ["early", "late"]);
    await site.compare(t, servers);
  });

  await procedure("rebuild from backups", async (t) => {
    await backedUp(s2, "latest");
    await Promise.all(servers.map((server) => server.crash()));
    await cp(join(s2.dataDir, "snapshots"), offSite.BACKUPS, { recursive: true });
    await Promise.all([s2.destroy(), s4.destroy(), ...servers.map((server) => lab.unplug(server))]);
    await runbook.run("Rebuild from backups", s5, offSite);
    await runbook.run("Reconnect the agents", a1, { URL: urlOf(s5) });
    t.same(await configMaps(s5), ["early", "late", "latest"]);
    await site.compare(t, [s5], [a1]);
  });

  await procedure("repair a single server", async (t) => {
    await s5.stop();
    await damageLog(s5);
    t.match(await runbook.run("Repair a single server", s5), "is damaged at byte");
    await site.compare(t, [s5], [a1]);
  });

  await procedure("rejoin a server", async (t) => {
    await lab.plug(s1);
    await runbook.run("Rejoin a server", s1, { URL: urlOf(s5) });
    await site.compare(t, [s5, s1]);
  });

  await procedure("recover the quorum from a survivor on another host, which keeps running", async (t) => {
    await s5.crash();
    await loseStore(s5);
    t.match(await runbook.run("Recover the quorum", s5), "rebuilt from s1");
    await healthy(s5, 2);
    await site.compare(t, [s5, s1]);
  });

  const compareSeparate = async (t: Test, other: TestHost): Promise<void> => {
    await other.kubectl("create", "configmap", "separate");
    t.same(await configMaps(s5), ["early", "late", "latest"], "its writes do not reach the original");
    t.notMatch((await other.run("ip", "address")).stdout, virtualIp);
    await site.compareAccess(t, other);
    await site.compare(t, [s5, s1]);
    await other.stop();
  };

  await procedure("make a test copy", async (t) => {
    const copy = await lab.addHost("copy", "192.0.2.16");
    await runbook.run("Make a test copy", copy, offSite);
    await compareSeparate(t, copy);
  });

  // real-snapshots.long.ts imports the snapshots of real Kubernetes releases.
  await procedure("import a cluster", async (t) => {
    const imported = await lab.addHost("imported", "192.0.2.17");
    const files = { SNAPSHOT: site.file("etcd.db"), ENCRYPTION: site.file("keys.json"), PKI: join(s5.dataDir, "pki") };
    await s5.triarch("snapshot", "save", files.SNAPSHOT);
    await writeFile(files.ENCRYPTION, await s5.triarch("secrets-encryption", "export"));
    await runbook.run("Import a Kubernetes cluster", imported, { ...files, PODS: "10.244.0.0/16" });
    await compareSeparate(t, imported);
  });

  await procedure("give up a lost volume", async (t) => {
    const claim = "s1/data-db-0";
    const volume = await site.kubectl("-n", "s1", "get", "pvc", "data-db-0", "-o", "jsonpath={.spec.volumeName}");
    await rm(join(s1.dataDir, "kubelet/local-path", volume), { recursive: true });
    await site.kubectl("-n", "s1", "delete", "pod", "db-0");
    await until("status to name the claim", patienceMs, async () => {
      const { stdout } = await s5.try("status");
      return stdout.includes(`triarch volume accept-empty ${claim}`) || undefined;
    });
    await s5.triarch("volume", "accept-empty", claim);
    t.equal(await site.inPod(s1, "ls -A /data; echo end"), "end");
  });

  t.same(runbook.unexecuted, [], "every block has been executed");
});
