// The servers' side of the volumes' backups: a real cluster, real restic, a directory and then a real S3 server.
import { hash, randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { get } from "node:https";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { CreateBucketCommand, GetObjectCommand, ListObjectsV2Command } from "@aws-sdk/client-s3";
import t, { type Test } from "tap";
import { backupRoutes, fileRestore, volumeCopies } from "@triarch/apimachinery";
import { backupKeys, generateAgeKey } from "@triarch/backups";
import type { ClusterObject } from "@triarch/cluster-api";
import { waitFor } from "@triarch/test-support";
import { runProgram } from "../support/command.ts";
import { until } from "../support/until.ts";
import { kubectl, scratchCluster } from "./runbook.ts";
import { credentials, credentialsText, seaweedClient, startSeaweed } from "./seaweed.ts";
import { adminClient, Caller, createVolume, recordOf, withoutVolumePrograms } from "./volume-callers.ts";

t.setTimeout(400_000);
if (withoutVolumePrograms) {
  t.plan(0, withoutVolumePrograms);
  process.exit();
}

const basePort = 27_200;
const cluster = await scratchCluster(t, basePort);
const seaweed = await startSeaweed(cluster.file("s3"));
const s3 = seaweedClient(seaweed.endpoint);
t.teardown(() => (s3.destroy(), seaweed[Symbol.dispose]()));
await cluster.up();
const client = await adminClient(cluster.kubeconfig);
t.teardown(() => client.close());

const nodeOf = (name: string) => ({ name: `system:node:${name}`, group: "system:nodes" });
const [admin, holder, other] = [undefined, nodeOf("a"), nodeOf("b")].map(
  (user) => new Caller(client, cluster.folder, user),
) as [Caller, Caller, Caller];
const [first, second] = [await createVolume(cluster, "first", "a"), await createVolume(cluster, "second", "b")];
const { clusterId } = await cluster.status();
const [shared, keyFile, credentialsFile] = [cluster.file("shared"), cluster.file("key"), cluster.file("credentials")];
const folder = join(shared, "volumes", clusterId, first);
const bucketFlags = [`--s3-endpoint=${seaweed.endpoint}`, `--s3-credentials-file=${credentialsFile}`];
const bucketPrefix = `prod/volumes/${clusterId}/${first}/`;
const content = randomBytes(20 * 2 ** 20);
const restic = backupRoutes.restic(first);

const schedule = (...flags: string[]) => cluster.mustTriarch(["snapshot", "schedule", ...flags]);
const objectPath = (type: string, bytes: Uint8Array) => `${restic}/${type}/${hash("sha256", bytes)}`;

async function namesInBucket(prefix: string): Promise<string[]> {
  const { Contents = [] } = await s3.send(new ListObjectsV2Command({ Bucket: "backups", Prefix: prefix }));
  return Contents.map(({ Key = "" }) => Key.slice(prefix.length));
}

/** Without triarch. */
async function plainRestic(repository: string, passwordCommand: string, ...args: string[]): Promise<string> {
  const env = { AWS_ACCESS_KEY_ID: credentials.accessKeyId, AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey };
  const flags = ["--no-cache", "--repo", repository, "--password-command", passwordCommand];
  const { exitCode, stdout, stderr } = await runProgram("restic", [...flags, ...args], { env, timeoutMs: 60_000 });
  if (exitCode !== 0) throw new Error(`restic ${args.join(" ")}: ${stderr}`);
  return stdout;
}

async function fetchPassword(): Promise<string> {
  const { Body } = await s3.send(new GetObjectCommand({ Bucket: "backups", Key: `${bucketPrefix}password.age` }));
  await writeFile(cluster.file("password.age"), (await Body?.transformToByteArray()) ?? "");
  return `age -d -i ${keyFile} ${cluster.file("password.age")}`;
}

/** What holds for both kinds of destination. */
async function checkDestination(t: Test, location: string): Promise<void> {
  const racing = await Promise.all([1, 2, 3].map(() => holder.open(first, "save")));
  t.equal(new Set(racing.map(({ password }) => password)).size, 1, "racing requests get one repository");
  t.equal(
    (JSON.parse(String((await holder.send("GET", `${restic}/keys/`)).body)) as object[]).length,
    1,
    "with one key",
  );
  const copy = await holder.save(first, content);
  t.same(await recordOf(cluster, "first"), { ...copy, location, currentAtMs: copy.atMs });
  t.ok(content.equals(await holder.restore(first)), "the node restores it");
  t.ok(content.equals(await admin.restore(first)), "and so does an administrator");
  const currentAtMs = Date.now();
  await holder.repository(first).commit({ ...copy, currentAtMs });
  t.match(await recordOf(cluster, "first"), { atMs: copy.atMs, currentAtMs });
  const listed: unknown = JSON.parse(String((await admin.send("GET", backupRoutes.claim("default/claim-first"))).body));
  const shape = { capacity: "1Gi", accessModes: ["ReadWriteOnce"], storageClassName: "", isLimited: false };
  t.same(
    listed,
    { location, repositories: [{ name: first, copies: [copy], shape }] },
    "a repeated commit adds no copy",
  );
  t.same(await admin.repository("default/none/none").access("restore"), { kind: "absent" });

  for (const sizeBytes of [100, 3 * 2 ** 20]) {
    const [pack, forged] = [randomBytes(sizeBytes), randomBytes(sizeBytes)];
    const path = objectPath("data", pack);
    t.equal(await holder.status("POST", path, forged), 400, `${sizeBytes} bytes under another name`);
    t.match(await holder.stall(path, pack, AbortSignal.timeout(700)), "aborted");
    t.equal(await holder.status("HEAD", path), 404, "neither that nor an interrupted upload appears");
    t.same([await holder.status("POST", path, pack), await holder.status("POST", path, pack)], [200, 200]);
    t.equal(await holder.status("POST", path, forged), 400, "no overwrite");
    t.equal(await holder.status("DELETE", path), 403, "no deletion");
    t.ok(pack.equals((await holder.send("GET", path)).body));
    t.same(await holder.send("GET", path, undefined, { range: "bytes=10-19" }), {
      statusCode: 206,
      body: pack.subarray(10, 20),
    });
    t.equal(await holder.status("GET", path, undefined, { range: `bytes=${sizeBytes + 1}-` }), 416);
  }
}

await t.test("a directory", async (t) => {
  t.same(await holder.repository(first).access("save"), { kind: "off", reason: "noDestination" });
  t.match(await schedule("--every=1h", `--directory=${shared}`), `saved to ${shared}`);
  await checkDestination(t, shared);
  const { spec, status } = await cluster.get<ClusterObject>("cluster", "default");
  t.same([spec?.backup?.volumes, status?.backup?.volumes], [true, { location: shared }]);
  t.match(
    await plainRestic(folder, `cat ${folder}/password.txt`, "ls", "latest"),
    "/data/file",
    "restic alone opens it",
  );
  t.same(await readdir(join(shared, "volumes", clusterId, ".incoming")), [], "no temporary file is left");

  await rename(shared, `${shared}.away`);
  const pack = randomBytes(100);
  t.equal(await holder.status("POST", objectPath("data", pack), pack), 503);
  t.equal(await holder.status("POST", backupRoutes.access(first), { purpose: "restore" }), 503, "not absent");
  t.notOk(existsSync(shared), "a missing directory is not created");
  await rename(`${shared}.away`, shared);

  const older = await recordOf(cluster, "first");
  const newer = await holder.save(first, randomBytes(100));
  for (const expected of [older?.snapshot, undefined]) {
    const markers = (await readdir(folder)).filter((name) => name.startsWith("copy-")).sort();
    await rm(join(folder, markers.at(-1) ?? ""));
    await holder.open(first, "save");
    t.equal((await recordOf(cluster, "first"))?.snapshot, expected, "the record follows the loss of a copy");
  }
  await holder.repository(first).commit({ ...newer, currentAtMs: newer.atMs });
});

await t.test("a bucket", async (t) => {
  const { content: key, recipient } = await generateAgeKey();
  await Promise.all([writeFile(keyFile, key), writeFile(credentialsFile, credentialsText)]);
  await until("the bucket", 120_000, () => s3.send(new CreateBucketCommand({ Bucket: "backups" })));
  await schedule("--s3-url=s3://backups/prod", ...bucketFlags, `--recipient=${recipient}`);
  await checkDestination(t, "s3://backups/prod");
  t.notOk((await namesInBucket(bucketPrefix)).includes("password.txt"));
  const target = cluster.file("by-hand");
  await plainRestic(
    `s3:${seaweed.endpoint}/backups/${bucketPrefix}`,
    await fetchPassword(),
    "restore",
    "latest",
    "--target",
    target,
  );
  t.ok(content.equals(await readFile(join(target, "data", "file"))), "age and restic get the files");
});

await t.test("callers", async (t) => {
  const { password, copies } = await holder.open(first, "save");
  const commit = { ...copies[0], currentAtMs: Date.now() };
  const lock = randomBytes(50);
  const reads = [
    ["POST", backupRoutes.access(first), { purpose: "restore" }],
    ["GET", `${restic}/config`],
    ["GET", `${restic}/snapshots/`],
  ] as const;
  const writes = [
    ["POST", backupRoutes.access(first), { purpose: "save" }],
    ["POST", backupRoutes.copies(first), commit],
    ["POST", objectPath("locks", lock), lock],
    ["DELETE", objectPath("locks", lock)],
  ] as const;
  const statuses = async (caller: Caller, requests: readonly Readonly<Parameters<Caller["send"]>>[]) => {
    const codes = new Set<number>();
    for (const request of requests) codes.add(await caller.status(...request));
    return [...codes];
  };
  await kubectl(cluster, "create clusterrole sees-all --verb=get,list,watch --resource=*.*");
  await kubectl(cluster, "create clusterrole all-paths --verb=get,post,delete --non-resource-url=*");
  for (const role of ["sees-all", "all-paths", "admin"])
    await kubectl(cluster, `create clusterrolebinding monitor-${role} --clusterrole=${role} --user=monitor`);
  await kubectl(cluster, "create clusterrolebinding operator --clusterrole=cluster-admin --user=operator");
  const [monitor, operator, impostor] = ["monitor", "operator", "system:node:a"].map(
    (name) => new Caller(client, cluster.folder, { name, group: "people" }),
  ) as [Caller, Caller, Caller];
  const listing = ["GET", backupRoutes.claim("default/claim-first")] as const;
  for (const [name, caller] of Object.entries({ monitor, impostor, other }))
    t.same(await statuses(caller, [...reads, ...writes, listing]), [403], name);
  const anonymous = await new Promise((resolve, reject) => {
    const url = `https://127.0.0.1:${basePort}${restic}/config`;
    void readFile(join(cluster.dataDir, "pki", "ca.crt")).then((ca) =>
      get(url, { ca, agent: false }, (response) => resolve(response.resume().statusCode)).on("error", reject),
    );
  });
  t.ok(anonymous === 401 || anonymous === 403, "anonymous");
  t.same(
    [await statuses(operator, [...reads, listing]), await statuses(operator, writes)],
    [[200], [403]],
    "cluster-admin",
  );
  t.same(
    [await statuses(holder, [...reads, ...writes]), await statuses(holder, [listing])],
    [[200], [403]],
    "the holder",
  );
  t.not((await other.open(second, "save")).password, password, "each repository has its own password");

  const request = JSON.stringify({ id: "r", source: { kind: "backup", repository: first } });
  for (const annotation of [`${fileRestore.requestAnnotation}=${request}`, `${volumeCopies.savedAnnotation}={}`]) {
    const asNode = ["--as=system:node:b", "--as-group=system:nodes"];
    const [key = "", value] = annotation.split("=");
    const patch = JSON.stringify({ metadata: { annotations: { [key]: value } } });
    for (const subresource of [[], ["--subresource=status"]])
      t.match(
        (await cluster.kubectl(["patch", "pv", "second", "-p", patch, ...subresource, ...asNode])).stderr,
        /forbidden/i,
      );
  }
  await cluster.mustKubectl(["annotate", "pv", "second", `${fileRestore.requestAnnotation}=${request}`]);
  t.same([await statuses(other, reads), await statuses(other, writes)], [[200], [403]], "a node that has to restore");
  await kubectl(cluster, `annotate pv second ${fileRestore.requestAnnotation}-`);
  t.same(await statuses(other, reads), [403], "and no longer");

  const forbidden = [
    ["POST", `${restic}/config`, lock],
    ["DELETE", `${restic}/config`],
    ["POST", objectPath("keys", lock), lock],
    ["PUT", objectPath("data", lock), lock],
    ["DELETE", `${restic}/snapshots/${copies[0]?.snapshot}`],
  ] as const;
  t.same(await statuses(holder, forbidden), [403]);
  const unknown = ["", "password.age", "data/00", `data/..%2f..%2fconfig`, "locks/a/b"];
  t.same(
    await statuses(
      holder,
      unknown.map((path) => ["GET", `${restic}/${path}`]),
    ),
    [404],
  );
  const commitWith = (change: object) => holder.status("POST", backupRoutes.copies(first), { ...commit, ...change });
  t.equal(await commitWith({ snapshot: "0".repeat(64) }), 409, "no such snapshot");
  t.equal(await commitWith({ currentAtMs: Date.now() + 3_600_000 }), 400, "a time in the future");
  t.equal(await commitWith({ padding: "x".repeat(5_000) }), 413);

  const stop = new AbortController();
  const stalled = Array.from({ length: 25 }, () => holder.stall(objectPath("data", lock), lock, stop.signal));
  t.match(await Promise.race(stalled), "429", "a caller's requests are bounded");
  t.equal(await admin.status("GET", `${restic}/config`), 200, "and leave room for others");
  stop.abort();
  await waitFor(async () => (await holder.status("GET", `${restic}/config`)) === 200, { what: "the places are free" });

  t.match(await schedule("--no-volumes"), "not saved");
  t.same(await holder.repository(first).access("save"), { kind: "off", reason: "declined" });
  t.equal(await holder.status("POST", objectPath("data", lock), lock), 403);
  await schedule("--stop");
  t.ok(content.equals(await holder.restore(first)), "a restore needs neither agreement nor a schedule");
  await schedule("--resume", "--volumes");
});

await t.test("a test copy reads its original's backups, and cannot write there", async (t) => {
  const copy = await scratchCluster(t, basePort + 100);
  const source = ["s3://backups/prod", "--latest", ...bucketFlags, `--key-file=${keyFile}`];
  const shape = ["--masters=1", "--workers=0", "--runtime=hollow", `--base-port=${basePort + 100}`];
  await copy.mustTriarch(["snapshot", "restore", ...source, "--copy", ...shape]);
  await copy.up();
  const copyClient = await adminClient(copy.kubeconfig);
  try {
    const before = await namesInBucket("prod/volumes/");
    const node = new Caller(copyClient, copy.folder, nodeOf("c"));
    await kubectl(copy, "annotate --overwrite pv first volume.kubernetes.io/selected-node=c");
    t.ok(content.equals(await node.restore(first)));
    const lock = randomBytes(50);
    t.same(await node.repository(first).access("save"), { kind: "off", reason: "noDestination" });
    t.equal(await node.status("POST", objectPath("locks", lock), lock), 403);
    await copy.mustTriarch(["snapshot", "schedule", "--every=1h", `--directory=${copy.file("own")}`]);
    await sleep(1_100);
    t.equal(await node.status("POST", objectPath("locks", lock), lock), 404, "also not with backups of its own");
    t.ok(content.equals(await node.restore(first)), "which lack the repository");
    t.same(await namesInBucket("prod/volumes/"), before);
  } finally {
    await copyClient.close();
  }
});

await t.test("the leader prunes, and follows a change of the recipients", async (t) => {
  const [before, newest] = [randomBytes(1_000), randomBytes(1_000)];
  await holder.save(first, before);
  const kept = await holder.save(first, newest);
  const uncommitted = await holder.upload(first, randomBytes(1_000));
  await kubectl(cluster, "delete pv second");
  const { content: key, recipient } = await generateAgeKey();
  await writeFile(keyFile, key);
  await schedule("--every=10s", "--keep=1", `--recipient=${recipient}`);
  await sleep(10_000);
  const yesterday = JSON.stringify({ atMs: Date.now() - 86_400_000 });
  t.equal((await cluster.etcdctl(["put", backupKeys.volumeUpkeep, yesterday])).exitCode, 0);
  await until("the pass", 120_000, async () =>
    (await namesInBucket(`prod/volumes/${clusterId}/${second}/`)).find((name) => name.startsWith("unclaimed-")),
  );
  const names = await namesInBucket(bucketPrefix);
  t.same((await holder.open(first, "restore")).copies, [kept]);
  t.same(
    names.filter((name) => /^(snapshots|locks|prune|unclaimed)/.test(name)),
    [kept, uncommitted].map(({ snapshot }) => `snapshots/${snapshot}`).sort(),
  );
  const packs = JSON.parse(String((await admin.send("GET", `${restic}/data/`)).body)) as { size: number }[];
  t.ok(packs.reduce((sum, { size }) => sum + size, 0) < 100_000, "the expired data is gone");
  t.ok(newest.equals(await holder.restore(first)));
  const repository = `s3:${seaweed.endpoint}/backups/${bucketPrefix}`;
  t.match(
    await plainRestic(repository, await fetchPassword(), "check", "--read-data"),
    "no errors",
    "with the new key",
  );
  t.notMatch((await cluster.status()).problems.join(), /backup/i, "the audits ignore the volumes");
});
