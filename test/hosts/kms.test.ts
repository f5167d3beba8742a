// A default server moves its Secrets to a KMS plugin, which then changes its key and goes down.
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import type { EncryptionStatus } from "@triarch/admin";
import { clusterPaths, readTls } from "@triarch/host-files";
import { systemPlatform as platform } from "@triarch/platform";
import { requestJson } from "@triarch/supervisor";
import { kmsConfiguration, TestKmsPlugin } from "../support/kms-plugin.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { healthy } from "./servers.ts";
import { patienceMs, TestHost } from "./test-host.ts";

const timeout = 480_000;
t.setTimeout(timeout);

t.test("KMS v2", { timeout, skip: await needsKubectl() }, async (t) => {
  const create = (name: string, number: number) => TestHost.create({ name, address: `127.0.46.${number}` });
  const [s1, s2, a1] = await Promise.all([create("s1", 1), create("s2", 2), create("a1", 3)]);
  const plugin = new TestKmsPlugin(join(s1.folder, "kms.sock"));
  t.teardown(() => Promise.all([s1.destroy(), s2.destroy(), a1.destroy(), plugin.stop()]));
  const step = (name: string, body: (test: typeof t) => Promise<void>) => t.test(name, { timeout }, body);
  const eventually = (what: string, check: () => Promise<unknown>) =>
    until(what, patienceMs, () => check().then(() => true), 1_000);
  const store = (host: TestHost, name: string) =>
    host.kubectl("create", "secret", "generic", name, "--from-literal=pin=swordfish");
  const pin = async (name: string) => atob(await s1.kubectl("get", "secret", name, "-o", "jsonpath={.data.pin}"));
  const statusNames = (problem: RegExp) =>
    eventually(String(problem), async () => assert.match((await s1.status()).problems.join(), problem));
  const configure = async (...before: object[]) => {
    await writeFile(join(s1.folder, "kms.json"), kmsConfiguration(plugin.endpoint, ...before));
    return s1.try("config", "set", "encryption-provider-config", "kms.json");
  };
  const rewriteSecrets = async () => {
    await writeFile(join(s1.folder, "all.json"), await s1.kubectl("get", "secrets", "-A", "-o", "json"));
    await s1.kubectl("replace", "-f", "all.json");
    const { keys } = JSON.parse(await s1.triarch("secrets-encryption", "status", "-o", "json")) as EncryptionStatus;
    return keys.filter(({ secrets }) => secrets > 0).map(({ name }) => name);
  };
  const joinAs = async (role: string, host: TestHost) =>
    host.start(
      role,
      "--join",
      s1.address,
      "--token",
      await s1.triarch("token", "create", "--role", role),
      ...host.onLoopback,
    );

  await step("it is enabled only when the plugin responds", async (t) => {
    await s1.start("server", "--cluster-init", ...s1.onLoopback);
    await store(s1, "early");
    t.match(await configure({ identity: {} }), { exitCode: 1, stderr: /KMS plugin vault.*start the plugin/ });
    await plugin.start();
    t.match(await configure({ identity: {} }), { exitCode: 0 });
    t.match(await configure(), { exitCode: 0 });
    t.same(await rewriteSecrets(), ["vault:first"]);
  });

  await step("a new key takes effect without a restart", async (t) => {
    plugin.keyIds.push("second");
    await eventually("the new key", async () => assert.match(await s1.kubectl("get", "--raw", "/debug/kms"), /second/));
    t.same(await rewriteSecrets(), ["vault:second"]);
    await t.rejects(s1.kubectl("get", "--raw", "/debug/kms", "--as", "tenant"), /Forbidden/);
    plugin.keyIds.shift();
    await joinAs("agent", a1);
    await a1.stop();
    await s1.triarch("snapshot", "save", "s.db");
    await s1.kubectl("delete", "node", "a1");
    t.notMatch(await readFile(join(s1.folder, "s.db"), "latin1"), btoa("swordfish"));
  });

  await step("a plugin that is down is named, and a restore needs it", async (t) => {
    await plugin.stop();
    await statusNames(/s1: the KMS plugin vault at unix:.* is down/);
    t.equal(await pin("early"), "swordfish", "known seeds keep working");
    await s1.stop();
    t.match(await s1.try("snapshot", "restore", "s.db"), {
      exitCode: 1,
      stderr: /KMS plugin vault[^]*nothing was changed/,
    });
    await plugin.start();
    t.match(await s1.triarch("snapshot", "restore", "s.db"), "join token: a1");
    await plugin.stop();
  });

  await step("a server starts without it, and recovers by itself", async (t) => {
    await s1.start("server");
    await t.rejects(s1.kubectl("get", "secrets"), /KMS plugin vault/);
    await t.rejects(store(s1, "rejected"), /KMS plugin vault/);
    const {
      caPem: ca,
      certificatePem: cert,
      keyPem: key,
    } = await readTls(clusterPaths(a1.dataDir), "a1-kubelet", { platform });
    const asAgent = () => requestJson(`https://${s1.address}:6443/api/v1/nodes`, { ca, cert, key }, { platform });
    await t.rejects(asAgent(), /KMS plugin vault/, "a removed host stays out");
    await plugin.start();
    await eventually("the Secret", () => pin("early"));
    await t.rejects(asAgent(), /was removed/);
  });

  await step("each server reads what another writes", async (t) => {
    await joinAs("server", s2);
    await store(s2, "late");
    t.equal(await pin("late"), "swordfish");
    await healthy(s1, 2);
  });
});
