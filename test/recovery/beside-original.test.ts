// A restore, and the restored server's first start, while the backup's own cluster runs.
import { once } from "node:events";
import { existsSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import t from "tap";
import { findLivingServer } from "@triarch/cluster-api";
import { systemPlatform as platform } from "@triarch/platform";
import { configMaps } from "../hosts/servers.ts";
import { TestHost } from "../hosts/test-host.ts";
import { needsKubectl } from "../support/requirements.ts";

const timeout = 400_000;

t.setTimeout(timeout);
t.test("the original runs", { timeout, skip: await needsKubectl() }, async (t) => {
  const create = (n: number): Promise<TestHost> => TestHost.create({ name: `s${n}`, address: `127.0.174.${n}` });
  const [original, rebuilt] = await Promise.all([create(1), create(2)]);
  t.teardown(() => Promise.all([original.destroy(), rebuilt.destroy()]));
  const key = `--key-file=${join(original.folder, "key")}`;
  const identity = [`--name=${rebuilt.name}`, `--advertise-address=${rebuilt.address}`];
  const restore = (backup: string, flag = key) =>
    rebuilt.try("snapshot", "restore", join(original.folder, backup), flag, ...identity);
  const apiUrl = `https://${original.address}:6443`;
  const rejected = { exitCode: 1, stderr: /responds at https:\/\/127.0.174.1:6443 and still has a quorum[^]*--copy/ };

  await original.start("server", "--cluster-init", ...original.onLoopback);
  await original.triarch("snapshot", "keygen", "key");
  await original.kubectl("wait", "--for=create", "-n", "kube-system", "configmap/kube-root-ca.crt", "--timeout=60s");
  await original.kubectl("wait", "--for=create", "hosts.triarch.dev/s1", "--timeout=60s");
  await original.kubectl("wait", "--for=jsonpath={.status.address}", "hosts.triarch.dev/s1", "--timeout=60s");
  await original.triarch("snapshot", "save", "bundle", "--bundle", key);
  await original.triarch("snapshot", "save", "plain");
  t.match(await restore("bundle"), rejected);
  t.match(await restore("plain", "--drop-unreadable"), rejected, "a plain snapshot has the CA in a ConfigMap");
  t.notOk(existsSync(rebuilt.dataDir), "a rejected restore changes nothing");

  await t.test("only that cluster counts", async (t) => {
    const caOf = (name: string) => readFile(join(original.dataDir, `pki/${name}.crt`), "utf8");
    const find = async (ca: string, clusterId?: string) =>
      findLivingServer({ apiUrls: [apiUrl], caPem: await caOf(ca), clusterId }, { platform });
    t.equal(await find("ca"), apiUrl);
    t.equal(await find("peer-ca"), undefined, "other CAs");
    t.equal(await find("ca", "other"), undefined, "the same CAs and another id");
    const [{ clusterId }, earlierCa] = [await original.status(), await caOf("ca")];
    t.equal(await find("peer-ca", clusterId), apiUrl, "the same id and other CAs");
    await original.triarch("certs", "rotate-ca", "ca");
    t.equal(await findLivingServer({ apiUrls: [apiUrl], caPem: earlierCa }, { platform }), apiUrl, "a later CA");
  });

  await original.stop();
  const silent = [6443, 6444].map((port) => createServer((socket) => socket.resume()).listen(port, original.address));
  await Promise.all(silent.map((server) => once(server, "listening")));
  const beside = await restore("bundle");
  await Promise.all(silent.map((server) => once(server.close(), "close")));
  t.equal(beside.exitCode, 0, "ports that never respond do not block a restore", { stderr: beside.stderr });

  await original.start("server");
  await original.kubectl("create", "configmap", "later");
  const stays = { exitCode: 1, stderr: /has responded at https:\/\/127.0.174.1:6443[^]*--copy/ };
  t.match(await rebuilt.try("server", ...rebuilt.onLoopback), stays, "the original has come back");
  t.notOk(existsSync(join(rebuilt.dataDir, "store/member/wal")), "the restored member has not started");
  t.same(await configMaps(original), ["later"]);
  await original.stop();
  t.match(await rebuilt.try("server"), stays, "a pause of the original does not let it start");

  t.equal((await restore("bundle")).exitCode, 0, "the remedy");
  await rebuilt.start("server", ...rebuilt.onLoopback);
  await rebuilt.stop();
  await original.start("server");
  await t.resolves(rebuilt.start("server"), "a server that has served is not checked again");

  await Promise.all([original.stop(), rebuilt.stop()]);
  await Promise.all([original, rebuilt].map(({ dataDir }) => rm(dataDir, { recursive: true })));
  await original.start("server", "--cluster-init", ...original.onLoopback);
  t.equal((await restore("bundle")).exitCode, 0, "an unrelated cluster has the old address");
});
