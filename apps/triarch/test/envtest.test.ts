// The folder of `triarch envtest`, its `etcd`, and the schedule of faults. test/envtest runs Go suites on them.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, readdir, readFile, readlink, writeFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import t from "tap";
import { retry } from "@triarch/base";
import { tryCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { envtestCommand } from "../src/commands/envtest.ts";
import { logFileIn, writeAssets } from "../src/testing/envtest/assets.ts";
import { leaseStore } from "../src/testing/envtest/store-lease.ts";
import { intervalMs, writeFault } from "../src/testing/faults/fault-schedule.ts";
import { faultKinds, featuresOf } from "../src/testing/features.ts";
import { reservePorts } from "../src/testing/port-block.ts";

const awkward = `a "b" 'c' $(d)`;

t.test("the folder is the same for the same options, also when written concurrently", async (t) => {
  const root = t.testdir({ bin: {} });
  const [cache, bin] = [join(root, awkward), join(root, "bin")];
  await writeFile(join(bin, "kubectl"), "", { mode: 0o755 });
  const [folder = "", ...others] = await Promise.all(Array.from({ length: 8 }, () => writeAssets(cache, {}, bin)));
  t.strictSame(new Set(others), new Set([folder]));
  t.equal(await writeAssets(cache, {}, folder + delimiter + bin), folder, "with the folder itself on PATH");
  t.strictSame((await readdir(folder)).sort(), ["etcd", "kube-apiserver", "kubectl"]);
  t.equal(await readlink(join(folder, "kubectl")), join(bin, "kubectl"));
  t.strictSame((await readdir(await writeAssets(cache, {}, ""))).sort(), ["etcd", "kube-apiserver"]);
  t.not(await writeAssets(cache, featuresOf({ faults: {} }), bin), folder);
  t.match(await tryCommand(join(folder, "kube-apiserver"), ["--help"], { platform: systemPlatform }), {
    exitCode: 0,
    stdout: awkward,
  });
});

t.test("etcd lends its data directory until it stops, and logs its errors", async (t) => {
  const root = t.testdir();
  const folder = await writeAssets(join(root, awkward), {}, "");
  using ports = await reservePorts();
  const [url, dataDir] = [`http://127.0.0.1:${ports.api[0]}`, join(root, "données")];
  const flags = [`--listen-client-urls=${url}`, `--data-dir=${dataDir}`];
  const etcd = spawn(join(folder, "etcd"), flags, { stdio: "ignore" });
  t.teardown(() => etcd.kill("SIGKILL"));
  const lease = await retry(() => leaseStore(url), { attemptsMax: 1_200, pauseMs: 50, isTransient: () => true });
  t.equal(lease.dataDir, join(dataDir, "triarch"));
  etcd.kill("SIGTERM");
  await lease.revoked;
  t.equal(etcd.exitCode, null, "it waits for the holder of the lease");
  etcd.kill("SIGKILL");
  await once(etcd, "exit");

  await mkdir(join(dataDir, "member"), { recursive: true });
  t.equal((await tryCommand(join(folder, "etcd"), flags, { platform: systemPlatform })).exitCode, 1);
  t.match(await readFile(logFileIn(folder), "utf8"), /Z .* etcd: error: --data-dir .* has the data of a real etcd/);
});

t.test("invalid options are usage errors", async (t) => {
  for (const [options, message] of [
    [{ nodes: 2 }, "--nodes needs --controllers"],
    [{ controllers: true, nodes: 9 }, "--nodes takes a whole number from 0 to 8"],
    [{ seed: 1 }, "--seed needs --faults"],
    [{ faults: "conflicts" }, 'unknown kind "conflicts"; choose from failover'],
    [{ faults: true, seed: 2 ** 32 }, "--seed takes a whole number"],
  ] as const) {
    await t.rejects(envtestCommand(systemPlatform, options), { message, failure: { code: "usage" } });
  }
});

t.test("a seed has one schedule, of which the chosen kinds are a part", async (t) => {
  const scheduleOf = (seed: number, kinds = faultKinds, isConditional = true) =>
    Array.from({ length: 1_000 }, (_, i) =>
      writeFault({ seed, kinds }, { verb: "update", resource: "pods", object: `pod-${seed}`, isConditional }, i + 1),
    );
  const all = scheduleOf(1);
  const without = (prefix: string) => all.map((fault) => (fault?.startsWith(prefix) === true ? undefined : fault));
  for (const [fault, expected] of Object.entries({ conflict: 100, timeoutBeforeWrite: 50, timeoutAfterWrite: 50 })) {
    const count = all.filter((found) => found === fault).length;
    t.ok(Math.abs(count - expected) < 25, `${fault}: ${count} of 1,000`);
  }
  t.strictNotSame(scheduleOf(2), all);
  t.strictSame(scheduleOf(1, ["conflict"]), without("timeout"));
  t.strictSame(scheduleOf(1, ["unknown-outcome"]), without("conflict"));
  t.strictSame(scheduleOf(1, faultKinds, false), without("conflict"), "an unconditional write cannot conflict");
  // Users record seeds, so a release must not change what they mean.
  t.strictSame(
    [1, 2, 3].map((ordinal) => intervalMs(1, "failover", ordinal)),
    [6745, 8291, 7566],
  );
});
