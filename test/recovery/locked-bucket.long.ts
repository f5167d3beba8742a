// A server backs up to a real bucket with versioning and Object Lock, and is rebuilt from it with the recovery key.
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  CreateBucketCommand,
  DeleteObjectCommand,
  ListObjectsV2Command,
  ListObjectVersionsCommand,
  PutObjectLockConfigurationCommand,
} from "@aws-sdk/client-s3";
import t from "tap";
import { patienceMs, TestHost } from "../hosts/test-host.ts";
import { until } from "../support/until.ts";
import { credentialsText, seaweedClient, startSeaweed, withoutSeaweed } from "./seaweed.ts";

const timeout = 400_000;
t.setTimeout(timeout);

t.test("a locked bucket", { skip: withoutSeaweed, timeout }, async (t) => {
  const host = await TestHost.create({ name: "s1", address: "127.0.45.1" });
  t.teardown(() => host.destroy());
  using server = await startSeaweed(join(host.folder, "weed"));
  const client = seaweedClient(server.endpoint);
  t.teardown(() => client.destroy());
  await writeFile(join(host.folder, "credentials"), credentialsText);
  const s3 = ["--s3-endpoint", server.endpoint, "--s3-region=us-east-1", "--s3-credentials-file=credentials"];
  const Bucket = "locked";
  const names = async () =>
    ((await client.send(new ListObjectsV2Command({ Bucket }))).Contents ?? []).map(({ Key }) => Key);
  const restorable = () =>
    until(
      "a restorable bucket",
      patienceMs,
      async () => /restorable.*s3:.*recovery key/.exec(await host.triarch("status"))?.input,
    );

  await host.start("server", "--cluster-init", ...host.onLoopback);
  await until("the bucket", patienceMs, () =>
    client.send(new CreateBucketCommand({ Bucket, ObjectLockEnabledForBucket: true })),
  );
  const Rule = { DefaultRetention: { Mode: "COMPLIANCE", Days: 1 } } as const;
  await client.send(
    new PutObjectLockConfigurationCommand({ Bucket, ObjectLockConfiguration: { ObjectLockEnabled: "Enabled", Rule } }),
  );
  await host.triarch("recovery-key", "export", "key");
  const scheduled = await host.try("snapshot", "schedule", "--continuous", "--keep=1", "--s3-url=s3://locked", ...s3);
  t.match(scheduled, { exitCode: 0, stderr: /lifecycle rule/ });
  t.notMatch(await restorable(), /^(warning|!)/m);

  const { Versions = [] } = await client.send(new ListObjectVersionsCommand({ Bucket }));
  const { Key, VersionId } = Versions.find((version) => version.Key?.endsWith(".db.gz"))!;
  await t.rejects(client.send(new DeleteObjectCommand({ Bucket, Key, VersionId })), "the lock is in force");
  await client.send(new DeleteObjectCommand({ Bucket, Key }));
  await until(
    "the hidden snapshot to be uploaded again",
    patienceMs,
    async () => (await names()).find((name) => name === Key),
    1_000,
  );

  await host.kubectl("create", "secret", "generic", "db", "--from-literal=password=swordfish");
  t.match(await host.triarch("drill", "run", "point-in-time-restore", "--key-file=key"), /keys and revocations/);
  await host.crash();
  await rm(host.dataDir, { recursive: true });
  await host.triarch(
    "snapshot",
    "restore",
    "s3://locked",
    "--latest",
    "--key-file=key",
    "--name=s2",
    `--advertise-address=${host.address}`,
    ...s3,
  );
  await host.start("server", "--bind-address", host.address);
  t.equal(atob(await host.kubectl("get", "secret", "db", "-o", "jsonpath={.data.password}")), "swordfish");
  t.notMatch(await restorable(), /^(warning|!)/m, "the backups continue under the same policy");
});
