// A server with the default settings loses its disk. Its backups and the exported key are all that is left.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { cp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import type { ScheduleReport } from "@triarch/admin";
import { loadKubeconfig } from "@triarch/client";
import type { DrillReport } from "@triarch/drill";
import { callPeer } from "@triarch/host";
import { clusterPaths, readTls } from "@triarch/host-files";
import { systemPlatform as platform } from "@triarch/platform";
import { requestJson } from "@triarch/supervisor";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { configMaps, statusPollMs } from "../hosts/servers.ts";
import { patienceMs, TestHost } from "../hosts/test-host.ts";
import { top } from "../support/cluster.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const timeout = 480_000;
t.setTimeout(timeout);

t.test("the recovery key", { timeout, skip: await needsKubectl() }, async (t) => {
  const server = await TestHost.create({ name: "s1", address: "127.0.44.1" });
  const agent = await TestHost.create({ name: "a1", address: "127.0.44.2" });
  t.teardown(() => Promise.all([server.destroy(), agent.destroy()]));
  const step = (name: string, body: (test: typeof t) => Promise<void>) => t.test(name, { timeout }, body);
  const file = (name: string) => join(server.folder, name);
  const run = (line: string) => server.triarch(...line.split(" "));
  const attempt = (line: string) => server.try(...line.split(" "));
  const report = async () => JSON.parse(await run("snapshot schedule -o json")) as ScheduleReport;
  const statusMatches = (pattern: RegExp) =>
    until(
      `${pattern} in the status`,
      patienceMs,
      async () => {
        const status = await run("status");
        assert.match(status, pattern);
        return status;
      },
      statusPollMs,
    );
  const password = async () => atob(await server.kubectl("get", "secret", "db", "-o", "jsonpath={.data.password}"));
  const issue = async (user: string, group: string) =>
    writeFile(file(user), await run(`kubeconfig --user ${user} --group ${group}`));
  const listAs = (kubeconfig: string, resource: string) => server.kubectl("get", resource, "--kubeconfig", kubeconfig);
  const drill = "drill run point-in-time-restore";
  const asServer = `--name s1 --advertise-address ${server.address}`;
  const beforeUpgrade = "before-0.5.0-20270101T000000Z.db";
  /** `$0` is the command. */
  const inShell = (script: string) => server.run("bash", "-c", script, triarchProgram(top));
  const readsSecret = async (source: string, name: string, key: string) => {
    const { stdout } = await attempt(`snapshot get ${source} secret ${name} --key-file ${key} -o json`);
    return stdout.includes(btoa("swordfish"));
  };
  let early = "";

  await step("until it is exported, everything says what would be lost", async (t) => {
    await server.start("server", "--cluster-init", ...server.onLoopback);
    t.match(await readFile(join(server.dataDir, "logs/supervisor.log"), "utf8"), "triarch recovery-key export");
    await server.kubectl("create", "secret", "generic", "db", "--from-literal=password=swordfish");
    await agent.start(
      "agent",
      "--join",
      server.address,
      "--token",
      await run("token create --role agent"),
      ...agent.onLoopback,
    );
    await Promise.all([issue("carol", "system:masters"), issue("vera", "viewers")]);
    const warnings = /not been exported.*no Secret[^]*only on the servers/;
    t.match(await statusMatches(/restorable to any second.*keys that only the servers have/), warnings);
    t.match((await attempt("doctor")).stdout, warnings);
    const unproven = /recovery of the Secrets is unproven.*restore no Secret/;
    const rehearsal = JSON.parse(await run(`${drill} -o json --report drill.html`)) as DrillReport;
    t.match(rehearsal, { result: "passed", unproven }, "the drill checks the rest");
    t.match(await readFile(file("drill.html"), "utf8"), unproven);
    t.match((await report()).drill, { passed: true, detail: unproven });
    t.match(await attempt("snapshot check data/snapshots --latest"), { exitCode: 1, stdout: /recovery key/ });
  });

  await step("only an administrator exports it, and it then leaves the server", async (t) => {
    const { caPem, clientCertificatePem, clientKeyPem } = await loadKubeconfig(file("vera"), { platform });
    const tls = { caPem: caPem!, certificatePem: clientCertificatePem!, keyPem: clientKeyPem! };
    const request = callPeer(
      `https://${server.address}:6443`,
      tls,
      "recovery-key",
      {},
      { timeoutMs: patienceMs, platform },
    );
    t.match(await request.catch((error: unknown) => error), { statusCode: 403 });
    t.match(await attempt("recovery-key export data/key"), { exitCode: 2, stderr: /lost with the data directory/ });
    t.match(await attempt("recovery-key export missing/key"), { exitCode: 1, stderr: /nothing was changed/ });
    t.match(await attempt("recovery-key export carol"), { exitCode: 1, stderr: /exists/ });
    await run("recovery-key export key --keep --kubeconfig carol");
    t.equal((await stat(file("key"))).mode & 0o777, 0o600);
    t.match(await run(drill), /keys and revocations +passed/, "a key that is kept serves the drill");
    await run("recovery-key export key");
    t.match(await server.run("grep", "-rl", "AGE-SECRET-KEY", "data"), { stdout: /^$/ });
    t.notMatch(await statusMatches(/with the recovery key/), "not been exported");
    t.match(await attempt("recovery-key export again"), { exitCode: 1, stderr: /has left the servers[^]*--new/ });
    t.match(await run(drill), /passed[^]*warning: recovery of the Secrets is unproven.*pass --key-file/);
  });

  await step("a rebuild of an earlier point has its Secrets, and today's keys, access and policy", async (t) => {
    await run("snapshot schedule --keep 1");
    early = new Date().toISOString();
    await run("snapshot schedule --keep 100");
    await server.kubectl("create", "configmap", "later");
    await run("secrets-encryption rotate");
    await agent.stop();
    await server.kubectl("delete", "node", "a1");
    await server.kubectl(
      "delete",
      "secrets",
      "-n",
      "kube-system",
      "--field-selector=type=bootstrap.kubernetes.io/token",
    );
    await issue("dave", "system:masters");
    await run("kubeconfig revoke carol");
    await run("snapshot save plain.db");
    await cp(file("plain.db"), join(server.dataDir, "snapshots", beforeUpgrade));
    await server.stop();
    await cp(join(server.dataDir, "snapshots"), file("offsite"), { recursive: true });
    await rm(server.dataDir, { recursive: true });

    await run("snapshot keygen other");
    t.match(await attempt(`snapshot restore offsite --latest --key-file other ${asServer}`), {
      exitCode: 1,
      stderr: /does not decrypt it/,
    });
    t.ok(await readsSecret(`offsite/${beforeUpgrade}`, "db", "key"), "the snapshot of an upgrade");
    for (const piped of [
      '"$0" snapshot check offsite --latest --key-file <(cat key)',
      `tr '\\n' ' ' <key | "$0" snapshot check offsite --latest --key-file /dev/stdin`,
    ])
      t.match(await inShell(piped), { exitCode: 0, stdout: / 0 unreadable/ }, piped);
    await run(
      `snapshot restore offsite --to-time ${early} --key-file key --name a1 --advertise-address ${agent.address} --data-dir as-a1`,
    );
    t.match(
      JSON.parse(await readFile(file("as-a1/host.json"), "utf8")),
      { settings: { worker: "true" } },
      "a host that ran pods does so again",
    );
    // As Windows saves it.
    await writeFile(file("key"), `\ufeff${(await readFile(file("key"), "utf8")).replaceAll("\n", "\r\n")}`, "utf16le");
    const late = await attempt(`snapshot check offsite --to-time ${new Date().toISOString()} --key-file key`);
    t.match(late, { exitCode: 0, stderr: /changes end at .*, \w+ before the requested time/ }, "a time after the end");
    t.match(
      await run(`snapshot restore offsite --to-time ${early} --key-file key ${asServer}`),
      /current backup policy[^]*join token: a1/,
      "what the restore keeps",
    );
    await server.start("server", "--bind-address", server.address);
    t.equal(await password(), "swordfish");
    t.same(await configMaps(server), []);
    await t.resolves(listAs(file("dave"), "secrets"), "the CA is the same");
    await t.rejects(listAs(file("carol"), "secrets"));
    t.match(await run("kubeconfig list"), /dave/, "a later kubeconfig is listed");
    t.notMatch(await run("token list"), /agent/);
    const {
      caPem: ca,
      certificatePem: cert,
      keyPem: key,
    } = await readTls(clusterPaths(agent.dataDir), "a1-kubelet", { platform });
    const asAgent = requestJson(`https://${server.address}:6443/api/v1/services`, { ca, cert, key }, { platform });
    await t.rejects(asAgent, /a1 was removed from the cluster/, "the removed agent stays out");
    await statusMatches(/with the recovery key/);
    t.match(
      await report(),
      { schedule: { keepCount: 100 }, leader: { recoveryKey: { isOnServers: false } } },
      "the last policy and key",
    );
  });

  await step("a key that was replaced opens nothing that is written afterwards", async (t) => {
    const checkReplacement = async (backups: string, former: string, current: string, name = `after-${former}`) => {
      const source = `${backups} --latest`;
      await server.kubectl("create", "secret", "generic", name, "--from-literal=password=swordfish");
      await until(name, patienceMs, async () => (await readsSecret(source, name, current)) || undefined, 500);
      t.notOk(await readsSecret(source, name, former), `${former} in ${backups}`);
    };
    await run("recovery-key export kept --new --keep");
    await checkReplacement("data/snapshots", "key", "kept");

    await run("snapshot schedule --directory share --key-file kept");
    await statusMatches(/restorable.*share/);
    const earlier = `share --to-time ${new Date().toISOString()}`;
    t.match(await run("recovery-key export both --new"), "also holds the former key");
    await checkReplacement("share", "kept", "both");
    await server.stop();
    await run(`snapshot restore ${earlier} --key-file kept`);
    await server.start("server");
    t.equal(await password(), "swordfish", "older backups stay restorable");
    await checkReplacement("share", "kept", "both", "after-restore");
    await run("snapshot save bundle --bundle --key-file both");
    t.same([await readsSecret("bundle", "db", "both"), await readsSecret("bundle", "db", "kept")], [true, false]);
    const [current] = /age1\w+/.exec(await readFile(file("both"), "utf8")) ?? [];
    t.same((await report()).recipients, [current]);
    t.match(await run("status"), `new backups open with: ${current} (the recovery key)\n`);
  });

  await step("it also opens the backups that are encrypted for the operator's key", async (t) => {
    await writeFile(file("hex"), randomBytes(32).toString("hex"), { mode: 0o600 });
    t.match(await inShell('"$0" snapshot schedule --key-file <(cat hex)'), { exitCode: 2, stderr: /cannot be a pipe/ });
    await run("recovery-key export second --new");
    for (const own of ["other", "hex"]) {
      await run(`snapshot schedule --directory ${own}-backups --key-file ${own}`);
      await statusMatches(new RegExp(`restorable.*${own}-backups`));
      for (const key of [own, "second"])
        t.match(
          await run(`snapshot check ${own}-backups --latest --key-file ${key}`),
          / 0 unreadable/,
          `${own}, ${key}`,
        );
    }
    t.match(await attempt("snapshot check hex-backups --latest --key-file key"), { exitCode: 1 }, "the replaced key");
  });

  await step("a restore in place keeps the policy, and prunes nothing if the store that had it is lost", async (t) => {
    await server.stop();
    t.match(await run("snapshot restore plain.db"), "current backup policy");
    await server.start("server");
    await statusMatches(/restorable.*hex-backups.*the schedule's key/);
    await server.stop();
    await rm(join(server.dataDir, "store"), { recursive: true });
    t.match(await run("snapshot restore plain.db"), "No backup is pruned");
    await server.start("server");
    t.match(await run("status"), "no backups are pruned");
    t.notMatch(await run("snapshot schedule --keep 5"), "no backups are pruned");
    t.equal(await password(), "swordfish");
  });
});
