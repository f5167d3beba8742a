// Two installed servers save a volume and are lost. The bucket and the recovery key are all that is left.
import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { CreateBucketCommand, GetObjectCommand } from "@aws-sdk/client-s3";
import t from "tap";
import { backupRoutes } from "@triarch/apimachinery";
import { healthy } from "../hosts/servers.ts";
import { patienceMs, TestHost } from "../hosts/test-host.ts";
import { must } from "../support/cluster.ts";
import { until } from "../support/until.ts";
import { credentialsText, seaweedClient, startSeaweed } from "./seaweed.ts";
import { adminClient, Caller, createVolume, withoutVolumePrograms } from "./volume-callers.ts";

const timeout = 400_000;
t.setTimeout(timeout);

t.test("the volume key", { timeout, skip: withoutVolumePrograms }, async (t) => {
  const [s1, s2, rebuilt] = (await Promise.all(
    [1, 2, 3].map((i) => TestHost.create({ name: `s${i}`, address: `127.0.102.${i}` })),
  )) as [TestHost, TestHost, TestHost];
  const file = (name: string) => join(rebuilt.folder, name);
  const seaweed = await startSeaweed(file("s3"));
  const s3 = seaweedClient(seaweed.endpoint);
  t.teardown(async () => {
    s3.destroy();
    seaweed[Symbol.dispose]();
    await Promise.all([s1, s2, rebuilt].map((host) => host.destroy()));
  });
  const nodeAt = async (host: TestHost): Promise<Caller> => {
    const client = await adminClient(join(host.dataDir, "kubeconfig"));
    t.teardown(() => client.close());
    client.setServers([`https://${host.address}:6443`]);
    return new Caller(client, rebuilt.folder, { name: "system:node:a", group: "system:nodes" });
  };
  await s1.start("server", "--cluster-init", ...s1.onLoopback);
  const token = await s1.triarch("token", "create", "--role", "server");
  await s2.start("server", "--join", s1.address, "--token", token, ...s2.onLoopback);
  await healthy(s1, 2);
  const name = await createVolume({ file, mustKubectl: (args) => s1.kubectl(...args) }, "db", "a");
  const [first, second] = [await nodeAt(s1), await nodeAt(s2)];

  await s1.triarch("snapshot", "schedule", `--directory=${file("local")}`);
  t.same(
    await first.repository(name).access("save"),
    { kind: "off", reason: "noDestination" },
    "a local disk gets none",
  );
  await writeFile(file("credentials"), credentialsText);
  await until("the bucket", patienceMs, () => s3.send(new CreateBucketCommand({ Bucket: "backups" })));
  const bucketFlags = [`--s3-endpoint=${seaweed.endpoint}`, `--s3-credentials-file=${file("credentials")}`];
  await s1.triarch("snapshot", "schedule", "--s3-url=s3://backups", ...bucketFlags);
  const [{ password }, raced] = await Promise.all([first.open(name, "save"), second.open(name, "save")]);
  t.equal(raced.password, password, "two servers race to create the repository");
  const content = randomBytes(1_000);
  await second.save(name, content);
  t.ok(content.equals(await first.restore(name)));

  await s1.triarch("recovery-key", "export", file("old-key"));
  await s1.triarch("recovery-key", "export", file("key"), "--new");
  const Key = `volumes/${(await s1.status()).clusterId}/${name}/password.age`;
  const opened = await until("the password for the new key", 150_000, async () => {
    const { Body } = await s3.send(new GetObjectCommand({ Bucket: "backups", Key }));
    await writeFile(file("password.age"), (await Body?.transformToByteArray()) ?? "");
    return must("age", await s1.run("age", "-d", "-i", file("key"), file("password.age")));
  });
  t.equal(opened.trim(), password);
  t.not(
    (await s1.run("age", "-d", "-i", file("old-key"), file("password.age"))).exitCode,
    0,
    "and not the replaced one",
  );

  const keysOf = (host: TestHost) => readFile(join(host.dataDir, "pki", "volume-keys.json"), "utf8");
  const keys = await keysOf(s2);
  await Promise.all([s1.stop(), s2.stop()]);
  const source = ["s3://backups", "--latest", ...bucketFlags, `--key-file=${file("key")}`];
  const as = ["--name=s3", `--advertise-address=${rebuilt.address}`];
  await rebuilt.triarch("snapshot", "restore", ...source, ...as, "--no-schedule", "--new-credentials");
  await rebuilt.start("server", ...rebuilt.onLoopback);
  t.equal(await keysOf(rebuilt), keys, "a rebuild has the key, also with new credentials");
  const node = await nodeAt(rebuilt);
  t.ok(content.equals(await node.restore(name)), "and reads the bucket, although its policy names none");
  t.equal(await node.status("DELETE", `${backupRoutes.restic(name)}/locks/${"0".repeat(64)}`), 403);
});
