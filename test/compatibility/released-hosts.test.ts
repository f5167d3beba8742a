// Data stored by the server, agent and kubelet of each release still opens, and its members are still accepted as peers.
import assert from "node:assert/strict";
import { once } from "node:events";
import { cp, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import t from "tap";
import { finishReplacement } from "@triarch/backups";
import type { NodeRuntime } from "@triarch/cri";
import { startStoreMember } from "@triarch/etcd-server";
import { runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { silentLogger as logger } from "@triarch/telemetry";
import { PulledImages } from "../../apps/kubelet/src/images/pulled-images.ts";
import { readCheckpoints } from "../../apps/kubelet/src/pods/checkpoint.ts";
import { NodeDirectories } from "../../apps/kubelet/src/volumes/node-directories.ts";
import { readEnrolledKeys } from "../../libs/ops/cluster-api/src/enrollment/enrolled-keys.ts";
import { CompactionProgressFile } from "../../libs/store/etcd-server/src/server/compaction-progress.ts";
import { patienceMs, TestHost } from "../hosts/test-host.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import second from "./fixtures/0.2.0/surface.json" with { type: "json" };
import third from "./fixtures/0.3.0/surface.json" with { type: "json" };
import fourth from "./fixtures/0.4.0/surface.json" with { type: "json" };
import fifth from "./fixtures/0.5.0/surface.json" with { type: "json" };
import sixth from "./fixtures/0.6.0/surface.json" with { type: "json" };
import { agentShape, encryptionConfiguration, peerCluster, secretValue, serverShape } from "./host-fixture.ts";
import { checkpoint, compactionProgress, pulledImage } from "./record-files.ts";
import { hostJsonFields } from "./record-hosts.ts";
import { missingFrom } from "./surface.ts";

const skip = await needsKubectl();
const timeout = 240_000;
t.setTimeout(4 * timeout);

for (const [version, released] of Object.entries({
  "0.2.0": second,
  "0.3.0": third,
  "0.4.0": fourth,
  "0.5.0": fifth,
  "0.6.0": sixth,
})) {
  const fixture = (name: string) => join(import.meta.dirname, "fixtures", version, name);

  t.test(`${version}: the kubelet's checkpoint and pulled images, and compaction.json`, async (t) => {
    const directories = new NodeDirectories(systemPlatform, t.testdir());
    const { uid } = checkpoint.pod.metadata;
    await mkdir(directories.disk(uid), { recursive: true });
    await cp(fixture("checkpoint.json"), directories.memory(uid, "checkpoint.json"));
    t.match(await readCheckpoints(systemPlatform, directories), [checkpoint]);

    const file = join(directories.root, "pulled-images.json");
    await cp(fixture("pulled-images.json"), file);
    const runtime = { imageId: async () => pulledImage.id, removeImage: async () => true };
    const images = new PulledImages(systemPlatform, runtime as unknown as NodeRuntime, file);
    await images.load();
    t.strictSame(await images.collect(new Set(), async () => true), [pulledImage.image]);

    t.strictSame(
      new CompactionProgressFile(systemPlatform, fixture("compaction.json"), logger).read(20),
      compactionProgress,
    );
  });

  t.test(`${version}: the peer handshake`, async (t) => {
    const listenPeer = { host: "127.0.68.2", port: 18_790 };
    const options = { ...peerCluster, name: "m2", dataDir: t.testdir(), listenPeer, logger };
    const store = await startStoreMember(systemPlatform, { ...options, onFatal: (error) => t.error(error) });
    const socket = connect(listenPeer);
    socket.write(await readFile(fixture("peer-hello.bin")));
    t.match(String(await once(socket, "data")), '"refusal":""');
    socket.destroy();
    await store.close();
  });

  t.test(`${version}: hosts, encrypted rows, a restore journal and a bundle`, { timeout, skip }, async (t) => {
    const server = await TestHost.create(serverShape);
    const agent = await TestHost.create(agentShape);
    t.teardown(() => Promise.all([server.destroy(), agent.destroy()]));
    const recorded = join(server.folder, "recorded");
    await mkdir(recorded);
    await runCommand("tar", ["-xzf", fixture("hosts.tar.gz"), "-C", recorded], { platform: systemPlatform });
    await writeFile(join(server.folder, "encryption.json"), encryptionConfiguration);
    const keyFlag = "--encryption-provider-config=encryption.json";
    const storedValue = async () => {
      const encoded = await server.kubectl("get", "secret", "kept", "-o", "jsonpath={.data.greeting}");
      return Buffer.from(encoded, "base64").toString();
    };
    const replaceServer = async (name: string | undefined) => {
      await server.stop();
      await rm(server.dataDir, { recursive: true, force: true });
      if (name !== undefined) await cp(join(recorded, name), server.dataDir, { recursive: true });
    };

    // The fixture has no CA: a lone server creates one, and the agent's secret obtains certificates from it.
    await replaceServer("server");
    await server.start("server", keyFlag);
    t.equal(await storedValue(), secretValue, "the server's host.json and store");
    await cp(join(recorded, "agent"), agent.dataDir, { recursive: true });
    await cp(join(server.dataDir, "pki/ca.crt"), join(agent.dataDir, "pki/ca.crt"));
    await t.resolves(agent.start("agent"), "the agent's host.json, secret and host record");
    // Some fields appear with the first backup, and with the first report of each host.
    await until("the released JSON fields", patienceMs, async () => {
      assert.deepEqual(missingFrom(released.hostJson, await hostJsonFields(server)), []);
      return true;
    });
    await agent.stop();

    await replaceServer("interrupted");
    t.equal(await finishReplacement(server.dataDir, { platform: systemPlatform }), true);
    await server.start("server", keyFlag);
    t.equal(await storedValue(), secretValue, "the restore journal");

    await replaceServer(undefined);
    const target = ["--name", server.name, "--advertise-address", server.address];
    await server.triarch("snapshot", "restore", "recorded/bundle", "--key-file=recorded/bundle.key", ...target);
    await server.start("server");
    t.equal(await storedValue(), secretValue, "the bundle, with its encryption key");
  });
}

t.test("0.3.0: keyring, ledger and segments, and a recovery key for them", { timeout, skip }, async (t) => {
  const server = await TestHost.create(serverShape);
  t.teardown(() => server.destroy());
  await mkdir(server.dataDir, { mode: 0o700 });
  await runCommand("tar", ["-xzf", join(import.meta.dirname, "fixtures/0.3.0/defaults.tar.gz"), "-C", server.dataDir], {
    platform: systemPlatform,
  });
  const [backups, old] = [join(server.dataDir, "snapshots"), join(server.folder, "old")];
  await cp(backups, old, { recursive: true });
  await server.start("server");
  const encoded = Buffer.from(secretValue).toString("base64");
  t.equal(await server.kubectl("get", "secret", "kept", "-o", "jsonpath={.data.greeting}"), encoded);
  t.equal(await server.kubectl("get", "cluster", "default", "-o", "jsonpath={.spec.backup.keep}"), "7");
  t.match(await server.triarch("kubeconfig", "list"), /carol.*revoked/);

  await until(
    "a recovery key",
    patienceMs,
    async () => /NOT exported/.exec(await server.triarch("snapshot", "schedule"))?.[0],
  );
  await server.triarch("recovery-key", "export", "key");
  await server.stop();
  await cp(join(backups, "recovery"), join(old, "recovery"), { recursive: true });
  t.match(
    await server.triarch("snapshot", "get", old, "secret", "kept", "--latest", "--key-file=key", "-o", "json"),
    encoded,
  );
});

for (const version of ["0.4.0", "0.5.0", "0.6.0"]) {
  t.test(`${version}: recovery files, enrolled keys and the key index`, { timeout, skip }, async (t) => {
    const server = await TestHost.create(serverShape);
    t.teardown(() => server.destroy());
    await mkdir(server.dataDir, { mode: 0o700 });
    await runCommand(
      "tar",
      ["-xzf", join(import.meta.dirname, "fixtures", version, "defaults.tar.gz"), "-C", server.dataDir],
      { platform: systemPlatform },
    );
    const encoded = Buffer.from(secretValue).toString("base64");
    const get = ["secret", "kept", "--latest", "--key-file=data/recovery.key", "-o", "json"];
    await cp(join(server.dataDir, "snapshots"), join(server.folder, "old"), { recursive: true });
    const elsewhere = await server.triarch("snapshot", "get", "old", ...get);
    t.match(elsewhere, encoded, "the backups and the recovery key alone yield the Secret");

    const enrolledKey = async () => (await readEnrolledKeys(systemPlatform, server.dataDir))?.publicKey;
    const recordedKey = await enrolledKey();
    await server.start("server");
    t.ok(recordedKey, "server-keys.json is read");
    t.equal(await enrolledKey(), recordedKey, "and its key is kept");
    t.match(await server.run("grep", "-r", "loaded the saved key index", "data/logs"), { exitCode: 0 });
    t.equal(await server.kubectl("get", "secret", "kept", "-o", "jsonpath={.data.greeting}"), encoded);
    t.match(await server.triarch("kubeconfig", "list"), /carol.*revoked/);
    t.match(await server.triarch("snapshot", "schedule"), /keep +7[^]*recovery key +age1\w+, exported/);
  });
}
