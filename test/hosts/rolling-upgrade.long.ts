// `triarch upgrade` on three servers and an agent under load: its checks, a leader that dies, and a host that stays away.
import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { version as builtVersion } from "@triarch/operation";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { Installation, laterVersion } from "./installation.ts";
import { configMaps, formCluster, healthy, runPod } from "./servers.ts";
import { patienceMs, TestHost } from "./test-host.ts";
import { startWriter } from "./writer.ts";

const options = { timeout: 850_000, skip: await needsKubectl() };
t.setTimeout(options.timeout);

t.test("rolling upgrades", options, async (t) => {
  const installations = new Map<TestHost, Installation>();
  const create = async (name: string, number: number, enter?: readonly string[]): Promise<TestHost> => {
    const installation = await Installation.create();
    const shape = { name, address: `127.0.96.${number}`, program: installation.program };
    const host = await TestHost.create({ ...shape, ...(enter && { enter }) });
    installations.set(host, installation);
    return host;
  };
  // The agent has the environment of a systemd unit, and a systemd-notify that records its calls.
  const unit = await mkdtemp(join(tmpdir(), "triarch-unit-"));
  const notifications = join(unit, "notifications");
  const notify = `#!/bin/sh\necho "$PPID $NOTIFY_SOCKET $*" >> ${notifications}\n`;
  await writeFile(join(unit, "systemd-notify"), notify, { mode: 0o755 });
  const agent = await create("a1", 4, [`PATH=${unit}:${process.env["PATH"]}`, `NOTIFY_SOCKET=${unit}/s`]);
  const [s1, s2, s3] = [await create("s1", 1), await create("s2", 2), await create("s3", 3)];
  const servers = [s1, s2, s3];
  const hosts = [...servers, agent];
  t.teardown(async () => {
    await Promise.all(hosts.map((host) => host.destroy()));
    await rm(unit, { recursive: true });
    await Promise.all([...installations.values()].map((installation) => installation.remove()));
  });
  const install = (version: string, on = hosts, flaw: { broken?: string } = {}) =>
    Promise.all(on.map(async (host) => installations.get(host)?.install(version, flaw)));
  const versions = async (): Promise<string[]> =>
    (await s1.kubectl("get", "hosts", "a1", "s1", "s2", "s3", "-o", "jsonpath={.items[*].status.version}")).split(" ");
  const runs = (expected: readonly string[]) =>
    until(`versions ${expected.join()}`, patienceMs, async () => assert.deepEqual(await versions(), expected) ?? true);
  const lead = async (server: TestHost): Promise<void> => {
    await healthy(s1, 3);
    await s1.triarch("move-leader", server.name);
    await s1.kubectl("wait", "cluster/default", `--for=jsonpath={.status.leader}=${server.name}`);
  };

  await formCluster(servers, (host) => host.onLoopback);
  await agent.start("agent", "--join", s1.address, "--token", await s1.triarch("token", "create"), ...agent.onLoopback);
  await lead(s2);
  await runPod(s1, "before");
  const writer = startWriter(s1.kubeconfig);
  t.teardown(() => writer.stop());
  const [first, second, third] = [laterVersion(1), laterVersion(2), laterVersion(3)];

  await t.test("nothing restarts unless the checks pass", async (t) => {
    await install(second, [s1]);
    t.match(await s1.try("upgrade"), { exitCode: 1, stderr: /more than one minor version behind/ });
    await install(first, [s1, s2]);
    t.match(await s1.try("upgrade"), { exitCode: 1, stderr: `s3 has ${builtVersion} installed, not ${first}` });
    t.same(new Set(await versions()), new Set([builtVersion]));
  });

  await t.test("a host keeps its version until its turn, although the files are gone", async (t) => {
    const masterPid = async () => (await s1.status()).members.find(({ name }) => name === "s1")?.pid ?? undefined;
    const before = await masterPid();
    assert.ok(before);
    process.kill(before, "SIGKILL");
    const after = await until("a new master", patienceMs, async () => {
      const pid = await masterPid();
      return pid === before ? undefined : pid;
    });
    await lead(s2);
    t.match(await readFile(`/proc/${after}/cmdline`, "utf8"), join(s1.dataDir, "run/programs"));
  });

  await t.test("every host restarts in place, and the leader after the other servers", async (t) => {
    await install(first, [s3, agent]);
    const supervisors = () => Promise.all(hosts.map(async (host) => (await host.pids())[0]));
    const pids = await supervisors();
    t.match(await s1.triarch("upgrade", "--dry-run"), "in this order: s1, s3, s2, a1");
    const { exitCode, stdout, stderr } = await s1.tryPatiently("upgrade", "-o", "json");
    t.equal(exitCode, 0, stderr);
    t.same(stderr.match(/(?<=✓ Restarting )\w+/g), ["s1", "s3", "s2", "a1"]);
    const { snapshot } = JSON.parse(stdout) as { snapshot: string };
    await t.resolves(s1.triarch("snapshot", "status", snapshot), "the snapshot is valid");
    t.same(await versions(), [first, first, first, first]);
    t.same(await supervisors(), pids, "neither a terminal nor systemd sees an exit");
    const ready = `${pids.at(-1)} ${unit}/s --status=agent a1 is ready --ready`;
    const sent = (await readFile(notifications, "utf8")).split("\n");
    t.equal(sent.filter((line) => line === ready).length, 2, "the new version tells systemd that it is ready");
  });

  await t.test("another server continues when the leader is killed", async (t) => {
    await lead(s3);
    await install(second);
    const upgrade = s1.tryPatiently("upgrade", "--no-snapshot");
    await until("the first turn", patienceMs, () =>
      s2.kubectl("wait", "cluster/default", "--for=jsonpath={.status.operations.progress.upgrade.turn}=s1"),
    );
    await s3.crash();
    const waiting = "--for=jsonpath={.status.operations.progress.upgrade.host}=s3";
    await until("a new leader to wait for s3", patienceMs, () => s2.kubectl("wait", "cluster/default", waiting));
    t.equal((await versions())[2], first, "s2 does not restart while s3 is down");
    await s3.start("server");
    t.match(await upgrade, { exitCode: 0 });
    await t.resolves(runs([second, second, second, second]));
  });

  await t.test("it stops at a host that does not return, and continues when repeated", async (t) => {
    await lead(s1);
    await install(third, [s1, s3, agent]);
    await install(third, [s2], { broken: "apiserver" });
    const stopped = await s1.tryPatiently("upgrade", "--no-snapshot", "--timeout", "20s");
    t.match(stopped, { exitCode: 1, stderr: `s2 did not return on ${third}` });
    await writer.progress();
    t.same((await versions()).filter((version) => version === second).length, 3, "no other host has restarted");
    t.match((await s1.status()).problems.join("\n"), `the upgrade to ${third} stopped`);

    await s2.stop();
    await install(third, [s2]);
    await s2.start("server");
    t.match((await s1.tryPatiently("upgrade", "--no-snapshot")).stdout, `Upgraded s3, s1, a1 to ${third}`);
    t.same(await versions(), [third, third, third, third]);
    t.match(await s1.triarch("upgrade"), `Every host runs ${third}`);
  });

  await healthy(s1, 3);
  const { acknowledged, failures } = await writer.stop();
  t.comment(`${acknowledged.length} writes acknowledged, ${failures.length} failed`);
  const stored = new Set((await configMaps(s1)).map((name) => `configmap/${name}`));
  const lost = acknowledged.filter((name) => !stored.has(name));
  t.same(lost, [], "no acknowledged write is lost");
  await t.resolves(runPod(s1, "after"));
});
