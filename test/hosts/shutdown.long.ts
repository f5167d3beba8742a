// A leading server's machine shuts down. Its logind is a stand-in that keeps its state in files.
import { appendFile, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import assert from "node:assert/strict";
import t from "tap";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { formCluster, runPod } from "./servers.ts";
import { patienceMs, TestHost } from "./test-host.ts";

const options = { timeout: 300_000, skip: await needsKubectl() };
const programs = {
  busctl: `[ $1 = monitor ] && exec tail --pid=$PPID -s 0.1 -f signals; printf '{"data":%s}' "$(cat "$6")"`,
  "systemd-inhibit": "touch lock-$$; cat; rm lock-$$",
};

t.setTimeout(options.timeout);
t.test("it hands over, stops its pods and then lets the shutdown continue", options, async (t) => {
  const logind = t.testdir({ signals: "", InhibitDelayMaxUSec: "30000000", PreparingForShutdown: "false" });
  for (const [name, script] of Object.entries(programs)) {
    await writeFile(join(logind, name), `#!/bin/sh\ncd "$(dirname "$0")"\n${script}\n`, { mode: 0o755 });
  }
  const s1 = await TestHost.create({
    name: "s1",
    address: "127.0.87.1",
    enter: [`PATH=${logind}:${process.env["PATH"]}`],
  });
  const s2 = await TestHost.create({ name: "s2", address: "127.0.87.2" });
  await using hosts = new AsyncDisposableStack();
  for (const host of [s1, s2]) hosts.defer(() => host.destroy());
  const worker = ["--worker", "--kubelet-arg", "shutdown-grace-period=30s"];
  await formCluster([s1, s2], (host) => [...host.onLoopback, ...(host === s1 ? worker : [])]);
  await runPod(s1, "web");
  await s1.triarch("move-leader", "s1");
  const locksAre = (count: number) =>
    until(`${count} locks`, patienceMs, async () => {
      assert.equal((await readdir(logind)).filter((name) => name.startsWith("lock-")).length, count);
      return true;
    });
  await locksAre(2);

  await writeFile(join(logind, "PreparingForShutdown"), "true");
  await appendFile(join(logind, "signals"), "{}\n");
  await locksAre(0);
  t.equal((await s2.status()).members.find(({ role }) => role === "leader")?.name, "s2");
  t.equal(await s2.kubectl("get", "pod", "web", "-o", "jsonpath={.status.reason}"), "Terminated");
  const ready = "jsonpath={.status.conditions[?(@.type=='Ready')].message}";
  t.equal(await s2.kubectl("get", "node", "s1", "-o", ready), "node is shutting down");
});
