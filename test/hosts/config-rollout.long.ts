// `triarch config` on three servers and an agent.
import { readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import t from "tap";
import { clusterPaths, digestOf, hostPaths, readHostSpec } from "@triarch/host-files";
import { setting, type HostReport } from "@triarch/host-plan";
import { SupervisorClient } from "@triarch/supervisor";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { top } from "../support/cluster.ts";
import { until } from "../support/until.ts";
import { startLoopbackCluster } from "./loopback-cluster.ts";
import { patienceMs, type TestHost } from "./test-host.ts";

const timeout = 300_000;
const auditPolicy = "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n  - level: None\n";

async function masterPid({ dataDir }: TestHost): Promise<number | undefined> {
  return (await new SupervisorClient(clusterPaths(dataDir)).status())?.find(({ name }) => name === "apiserver")?.pid;
}

async function reportOf({ dataDir }: TestHost): Promise<HostReport | undefined> {
  return (await new SupervisorClient(clusterPaths(dataDir)).call<HostReport[]>("hosts"))[0];
}

t.setTimeout(timeout);
t.test("shared settings", { timeout }, async (t) => {
  const { s1, s2, s3, a1 } = await startLoopbackCluster(t, "127.0.71");
  const servers = [s1, s2, s3];
  const pids = () => Promise.all(servers.map(masterPid));
  const edit = async (text: string) => {
    await writeFile(join(s1.folder, "edited.yaml"), text);
    return s1.run("EDITOR=cp edited.yaml", process.execPath, triarchProgram(top), "config", "edit");
  };

  await t.test("invalid input changes nothing", async (t) => {
    const key = `{name: k, secret: ${Buffer.alloc(32).toString("base64")}}`;
    const header = "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration";
    await writeFile(
      join(s1.folder, "keys.yaml"),
      `${header}\nresources: [{resources: [secrets], providers: [{aescbc: {keys: [${key}]}}]}]\n`,
    );
    const set = (...args: string[]) => s1.try("config", "set", ...args);
    t.match(await set("timing", "slow"), { exitCode: 2, stderr: /must be default or fast/ });
    t.match(await set("zone", "east"), { exitCode: 2, stderr: /belongs to one host/ });
    t.match(await set("service-cidr", "10.50.0.0/20"), { exitCode: 2, stderr: /cannot change/ });
    t.match(await set("encryption-provider-config", "keys.yaml"), {
      exitCode: 2,
      stderr: /could not read new secrets/,
    });
    const { exitCode, stderr } = await edit("timing: [\n");
    const [, kept = ""] = /kept in (\S+)\./.exec(stderr) ?? [];
    t.same([exitCode, await readFile(kept, "utf8")], [2, "timing: [\n"]);
    await rm(dirname(kept), { recursive: true });
    t.same(JSON.parse(await s2.triarch("config", "get", "-o", "json")), {});
  });

  await t.test("a value and a file reach every server, one at a time", async (t) => {
    await writeFile(join(s1.folder, "audit.yaml"), auditPolicy);
    const before = await pids();
    let [isDone, mostOnTrial] = [false, 0];
    const editing = edit("log-max-size: 32\naudit-policy-file: audit.yaml\n").finally(() => (isDone = true));
    await until("the rollout", patienceMs, async () => {
      const reports = await Promise.all(servers.map(reportOf));
      mostOnTrial = Math.max(mostOnTrial, reports.filter((report) => report?.settings.isOnTrial).length);
      return isDone || undefined;
    });
    t.match(await editing, { exitCode: 0, stderr: /(Updating s\d[^]*){3}/ });
    t.equal(mostOnTrial, 1);
    t.same(
      (await pids()).filter((pid) => before.includes(pid)),
      [],
      "every master has restarted",
    );
    for (const { dataDir } of servers) {
      const { settings } = await readHostSpec(hostPaths(dataDir));
      t.equal(await readFile(setting(settings, "audit-policy-file"), "utf8"), auditPolicy);
    }
    t.equal(await s3.triarch("config", "get", "log-max-size"), "32");
  });

  await t.test("a file that keeps a master from starting is rolled back", async (t) => {
    await writeFile(join(s1.folder, "invalid.yaml"), "kind: Nonsense\n");
    const before = await pids();
    const result = await s1.try("config", "set", "audit-policy-file", "invalid.yaml");
    t.match(result, { exitCode: 1, stderr: /rolled back: s\d failed: the API server keeps exiting/ });
    t.equal((await pids()).filter((pid) => before.includes(pid)).length, 2, "two servers were not touched");
    t.equal(await s1.triarch("config", "get", "audit-policy-file"), digestOf(Buffer.from(auditPolicy)));
    t.match(await s1.status(), { failuresTolerated: 1, hosts: { length: 4 }, problems: { length: 0 } });
  });

  await until(
    "the agent's setting",
    patienceMs,
    async () => (await reportOf(a1))?.settings.inEffect["log-max-size"] === "32" || undefined,
  );
});
