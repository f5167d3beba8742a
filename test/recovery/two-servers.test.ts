// Recovery and restore of a server whose store is a link to another disk.
import { existsSync } from "node:fs";
import { mkdir, mkdtempDisposable, readdir, rename, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { hostPaths, observeStore, requireDataDirectory, writeHostSpec } from "@triarch/host-files";
import { systemPlatform as platform } from "@triarch/platform";
import { patienceMs, TestHost } from "../hosts/test-host.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const timeout = 330_000;
const specOf = async (host: TestHost) => (await requireDataDirectory(host.dataDir, ["server"], { platform })).spec;

t.setTimeout(timeout);
t.test("one of two voters survives", { timeout, skip: await needsKubectl() }, async (t) => {
  const create = (n: number): Promise<TestHost> => TestHost.create({ name: `s${n}`, address: `127.0.73.${n}` });
  const [first, second, rebuilt, copy] = await Promise.all([create(1), create(2), create(3), create(4)]);
  const disk = await mkdtempDisposable(join(existsSync("/dev/shm") ? "/dev/shm" : tmpdir(), "triarch-disk-"));
  t.teardown(async () => {
    await Promise.all([first, second, rebuilt, copy].map((host) => host.destroy()));
    await disk.remove();
  });
  await mkdir(first.dataDir);
  await symlink(disk.path, join(first.dataDir, "store"));
  await first.start("server", "--cluster-init", ...first.onLoopback);
  const token = await first.triarch("token", "create", "--role", "server");
  await second.start("server", "--join", `https://${first.address}:6443`, "--token", token, ...second.onLoopback);
  await first.kubectl("create", "configmap", "kept");
  await first.crash();
  await second.crash();

  // As if it had stopped just after the join. The number is ahead of every clock, so only a bundle can pass it on.
  const before = await specOf(first);
  const incarnation = { clusterId: before.clusterId, number: 9e12, storeId: "", admitted: [] };
  const servers = before.servers.filter(({ name }) => name === first.name);
  await writeHostSpec(hostPaths(first.dataDir), { ...before, servers, incarnation }, { platform });
  t.match((await first.try("repair", "--yes")).stderr, "this cluster has 2");
  t.match(await first.triarch("recover", "--yes"), /s2 .*lost: unreachable[^]*rebuilt from s1/);
  t.same((await specOf(first)).incarnation?.admitted, ["s2"]);
  t.match(await readdir(disk.path), [/^before-recover-/, "member"], "the old store stays on its disk");
  const owner = new RegExp(`^${(await specOf(first)).incarnation?.storeId}/`);
  t.match(observeStore(disk.path, { platform }).tag, { owner, phase: "restored" }, "the old tag is not carried over");

  await first.start("server");
  await second.start("server");
  t.equal(await second.kubectl("get", "configmap", "kept", "-o", "name"), "configmap/kept");
  t.equal((await specOf(second)).incarnation?.number, 9e12 + 1, "the other server has rejoined by itself");

  const [bundle, key] = [join(first.folder, "bundle"), join(first.folder, "key")];
  await first.triarch("snapshot", "keygen", key);
  await first.triarch("snapshot", "save", bundle, "--bundle", "--key-file", key);
  const restore = async (host: TestHost, ...flags: string[]) => {
    await host.triarch("snapshot", "restore", bundle, "--key-file", key, "--advertise-address", host.address, ...flags);
    return specOf(host);
  };
  const copied = await restore(copy, "--copy");
  t.not(copied.clusterId, before.clusterId);
  t.same([copied.incarnation?.clusterId, copied.formerServers], [copied.clusterId, []]);

  // The other server's disk is reverted, and one of two voters is no quorum to rejoin.
  await second.stop();
  await second.run("cp", "-a", "data", "image");
  const rebuild = { clusterId: before.clusterId, incarnation: { number: 9e12 + 2 } };
  // The survivor reports a quorum until it has noticed the loss, and a rejected restore changes nothing.
  const restored = await until("the survivor to notice its loss", patienceMs, () => restore(rebuilt));
  t.has(restored, rebuild, "a survivor without a quorum does not prevent a rebuild");
  await second.start("server");
  await first.kubectl("create", "configmap", "after-the-image");
  await second.stop();
  await rm(second.dataDir, { recursive: true });
  await rename(join(second.folder, "image"), second.dataDir);
  const reverted = second.launch("server");
  await reverted.waitForOutput(/store of s2 was reverted.*`triarch recover` on .* s1/, patienceMs);
  await first.triarch("recover", "--yes");
  await first.start("server");
  await reverted.waitForOutput(/previous store is kept in[^]* is ready/, patienceMs);
  t.ok(await second.kubectl("get", "configmap", "after-the-image"), "the remedy keeps the later writes");
});
