// `--first-server`: one restore command rebuilds three servers, in any order, with one history.
import { existsSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { configMaps, healthy } from "../hosts/servers.ts";
import { patienceMs, TestHost } from "../hosts/test-host.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const timeout = 400_000;

t.setTimeout(timeout);
t.test("three servers are restored at once", { timeout, skip: await needsKubectl() }, async (t) => {
  const create = (n: number): Promise<TestHost> => TestHost.create({ name: `s${n}`, address: `127.0.173.${n}` });
  const hosts = await Promise.all([create(9), create(1), create(2), create(3)]);
  t.teardown(() => Promise.all(hosts.map((host) => host.destroy())));
  const [lost, s1, s2, s3] = hosts;
  const key = `--key-file=${join(lost.folder, "key")}`;
  const restore = ({ name, address }: TestHost, backup: string, first = s1.address) => {
    const identity = [`--name=${name}`, `--advertise-address=${address}`];
    return ["snapshot", "restore", join(lost.folder, backup), key, ...identity, `--first-server=${first}`];
  };
  const rejects = async (host: TestHost, args: readonly string[], exitCode: number, stderr: RegExp) =>
    t.match(await host.try(...args), { exitCode, stderr });

  await lost.start("server", "--cluster-init", ...lost.onLoopback);
  await lost.triarch("snapshot", "keygen", "key");
  await lost.kubectl("create", "secret", "generic", "encrypted");
  for (const name of ["older", "newer"]) {
    await lost.kubectl("create", "configmap", name);
    await lost.triarch("snapshot", "save", name, "--bundle", key);
  }
  await lost.triarch("snapshot", "save", "without-cas", key);
  await lost.crash();

  await rejects(s2, restore(s2, "older", "s1"), 2, /must be an IP address/);
  await rejects(s2, [...restore(s2, "older"), "--new-credentials"], 2, /cannot be used with/);
  for (const host of [s1, s2])
    await rejects(host, restore(host, "without-cas"), 2, /needs a backup with the cluster's CAs/);
  t.notOk(existsSync(s1.dataDir) || existsSync(s2.dataDir), "a rejected command changes nothing");
  await rejects(lost, restore(lost, "older"), 1, /already holds a member[^]*--rejoin/);

  // Both wait for a machine that never comes. Then s1 takes its place, and s2 reads a later backup than s1.
  for (const host of [s1, s2]) t.match(await host.triarch(...restore(host, "older", "127.0.173.8")), "Prepared");
  await s2.launch("server", ...s2.onLoopback).waitForOutput("reaches no quorum", patienceMs);
  await s2.crash();
  t.notOk(existsSync(join(s2.dataDir, "store/member")), "a server that waits founds nothing");
  const backupOf = (host: TestHost): string => (host === s2 ? "newer" : "older");
  await Promise.all(
    [s1, s2, s3].map(async (host) => {
      await host.triarch(...restore(host, backupOf(host)));
      await host.start("server", ...host.onLoopback);
    }),
  );

  await healthy(s2, 3);
  t.same(await configMaps(s2), ["older"], "the history is the first server's");
  t.equal(await s3.kubectl("get", "secret", "encrypted", "-o", "name"), "secret/encrypted");
  await s1.crash();
  await until("a new leader", patienceMs, () => s2.kubectl("get", "namespaces"));
  await rejects(s1, restore(s1, "older"), 1, /still has a quorum/);
  await rejects(s3, restore(s3, "older"), 1, /already holds a member/);
});
