// What `snapshot restore` accepts, and that each rejection leaves the data directory as it was. No cluster runs.
import { createHash, generateKeyPairSync, hash, randomBytes } from "node:crypto";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { crc32, deflateRawSync, gzipSync } from "node:zlib";
import t, { type Test } from "tap";
import { ageEncrypter, chunksOf, generateAgeKey, writeChunks } from "@triarch/backups";
import { utf8 } from "@triarch/base";
import { planSnapshot } from "@triarch/bbolt";
import { KeyValue } from "@triarch/etcd-proto";
import { salvageMember } from "@triarch/etcd-server";
import { encodeRevisionKey } from "@triarch/mvcc";
import { ensureCa } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { top } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";
import { scratchCluster } from "./runbook.ts";

t.setTimeout(230_000);
const cluster = await scratchCluster(t, 20_600);
const shape = ["--masters=1", "--workers=0", "--runtime=hollow", "--base-port=20600"];

type Entry = Pick<KeyValue, "key" | "value">;

/** 200 incompressible rows of 20 kB. */
function randomEntries(): Entry[] {
  return Array.from({ length: 200 }, (_, i) => ({ key: utf8(`/k/${i}`), value: randomBytes(20_000) }));
}

async function snapshotBytes(storageVersion = "3.6.0", entries = randomEntries()): Promise<Buffer> {
  const rows = entries.map((entry, i) => {
    const row = KeyValue.encode({ ...entry, createRevision: i + 2, modRevision: i + 2, version: 1 });
    return [encodeRevisionKey(i + 2, 0), row] as const;
  });
  const plan = await planSnapshot([
    { name: "key", rows: () => rows },
    { name: "meta", rows: () => [[utf8("storageVersion"), utf8(storageVersion)]] },
  ]);
  const chunks = [];
  for await (const chunk of plan.chunks(createHash("sha256"))) chunks.push(Buffer.from(chunk));
  return Buffer.concat(chunks);
}

/** A zip archive of one deflated file, as k3s writes. Source: PKWARE APPNOTE 4.3. */
function zipped(content: Buffer): Buffer {
  const [name, deflated] = [Buffer.from("etcd-snapshot"), deflateRawSync(content)];
  const shared = Buffer.alloc(26);
  shared.writeUInt16LE(20, 0);
  shared.writeUInt16LE(8, 4);
  shared.writeUInt32LE(crc32(content), 10);
  shared.writeUInt32LE(deflated.length, 14);
  shared.writeUInt32LE(content.length, 18);
  shared.writeUInt16LE(name.length, 22);
  const entry = Buffer.concat([Buffer.from("PK\x03\x04"), shared, name, deflated]);
  const directory = Buffer.concat([Buffer.from("PK\x01\x02\x14\x00"), shared, Buffer.alloc(14), name]);
  const end = Buffer.concat([Buffer.from("PK\x05\x06\0\0\0\0\x01\0\x01\0"), Buffer.alloc(10)]);
  end.writeUInt32LE(directory.length, 12);
  end.writeUInt32LE(entry.length, 16);
  return Buffer.concat([entry, directory, end]);
}

async function saved(name: string, content: Uint8Array | string): Promise<string> {
  await writeFile(cluster.file(name), content);
  return cluster.file(name);
}

/** Each path of the data directory with the hash of its content. */
async function fingerprint(): Promise<string[]> {
  const entries = await readdir(cluster.dataDir, { recursive: true, withFileTypes: true });
  const lines = entries.map(async (entry) => {
    const path = join(entry.parentPath, entry.name);
    return entry.isFile() ? `${path} ${hash("sha256", await readFile(path))}` : path;
  });
  return (await Promise.all(lines)).sort();
}

async function rejected(t: Test, message: RegExp, ...args: string[]): Promise<void> {
  const before = await fingerprint();
  t.match(await cluster.triarch(["snapshot", "restore", ...args]), { exitCode: 1, stderr: message }, message.source);
  t.same(await fingerprint(), before, "the data is untouched");
}

const good = await snapshotBytes();
const goodFile = await saved("good.db", good);
const copiedFile = await saved("db", good.subarray(0, -32));

t.test("gzip, zip and a copied database restore", async (t) => {
  for (const source of [
    [await saved("s.gz", gzipSync(good))],
    [await saved("s.zip", zipped(good))],
    [copiedFile, "--skip-hash-check"],
  ]) {
    const { exitCode, stdout, stderr } = await cluster.triarch(["snapshot", "restore", ...source, ...shape]);
    t.match({ exitCode, output: stdout + stderr }, { exitCode: 0, output: /200 rows, revision 201/ }, source.join());
  }
});

t.test("revisions never go back when the same snapshot is restored again", async (t) => {
  const restoredRevision = async (): Promise<number> => {
    await cluster.mustTriarch(["snapshot", "restore", goodFile]);
    return (
      await salvageMember({ dataDir: join(cluster.dataDir, "m1"), scratchDir: cluster.file("scratch") }, { platform })
    ).revision;
  };
  const [first, second] = [await restoredRevision(), await restoredRevision()];
  t.ok(second > first + 1_000, `${second} is above the writes that followed ${first}`);
});

t.test("a rejected snapshot changes nothing", async (t) => {
  const flipped = Buffer.from(good).fill(0x55, 2_000_000, 2_000_004);
  await rejected(t, /not a good snapshot/, await saved("flipped", flipped));
  await rejected(t, /not a good snapshot/, await saved("cut", good.subarray(0, 2_000_001)));
  await rejected(t, /pass --skip-hash-check/, copiedFile);
  await rejected(t, /storage version is "3.8.0"/, await saved("newer", await snapshotBytes("3.8.0")));
  const quota = ["--quota-backend-bytes", "20000000"];
  const zeros = Buffer.alloc(30_000_000);
  await rejected(t, /past the quota/, await saved("large.gz", gzipSync(zeros)), ...quota);
  await rejected(t, /past the quota/, await saved("large.zip", zipped(zeros)), ...quota);
  const encrypt = await ageEncrypter([(await generateAgeKey()).recipient]);
  await writeChunks(cluster.file("s.age"), encrypt(chunksOf(goodFile, { platform })), { platform });
  const wrongKey = await saved("key", (await generateAgeKey()).content);
  await rejected(t, /does not decrypt it/, cluster.file("s.age"), "--key-file", wrongKey);
});

t.test("a snapshot that is large enough for worker threads is validated whole", async (t) => {
  const entries = Array.from({ length: 500 }, (_, i) => {
    const object = {
      kind: "ConfigMap",
      apiVersion: "v1",
      metadata: { name: `c${i}` },
      data: { a: "x".repeat(20_000) },
    };
    const text = JSON.stringify(object);
    return { key: utf8(`/registry/configmaps/a/c${i}`), value: utf8(i % 499 === 0 ? text.slice(0, -1) : text) };
  });
  const bytes = await snapshotBytes("3.6.0", entries);
  const file = await saved("large.db", bytes);
  await rejected(t, /2 of the snapshot's rows cannot be served:\n.*a\/c0": .*\n.*a\/c499": the value is neither/, file);
  const damaged = await saved("damaged.db", Buffer.from(bytes).fill(0xff, 6_000_000, 6_100_000));
  await rejected(t, /not a good snapshot|page \d+/, damaged, "--skip-hash-check");
  const { stdout, stderr } = await cluster.triarch(["snapshot", "restore", file, "--drop-unreadable"]);
  t.match(stdout + stderr, /498 rows, revision 501/);
});

const canMount = (await runProgram("unshare", ["--mount", "true"])).exitCode === 0;
t.test("a full disk changes nothing", { skip: !canMount && "needs a mount namespace" }, async (t) => {
  // The small disk holds a copy of the data directory, and 1 MiB more.
  const script = `mount -t tmpfs -o size=$(($(du -sk "$DIR" | cut -f1) + 1024))k tmpfs "$SMALL" && cp -a "$DIR/." "$SMALL"
    "$@" --data-dir "$SMALL"; echo "exit $?"; diff -r "$DIR" "$SMALL" && echo untouched`;
  const env = { DIR: cluster.dataDir, SMALL: cluster.file("small") };
  await mkdir(env.SMALL);
  for (const file of [goodFile, cluster.file("s.gz")]) {
    const restore = [process.execPath, triarchProgram(top), "snapshot", "restore", file];
    const result = await runProgram("unshare", ["--mount", "sh", "-c", script, "sh", ...restore], { env });
    t.match(result, { stdout: /exit 1\nuntouched\n$/, stderr: /disk .*is full/ }, file);
  }
});

t.test("the credentials of k3s are imported", async (t) => {
  const tls = cluster.file("tls");
  const createCa = (folder: string, name: string) =>
    ensureCa(join(tls, folder), name, { commonName: name, nowMs: Date.now(), validityDays: 400 }, { platform });
  const [server, client] = [await createCa("", "server-ca"), await createCa("", "client-ca")];
  const others = {
    "front-proxy-ca": await createCa("", "request-header-ca"),
    "etcd-ca": await createCa("etcd", "server-ca"),
    "peer-ca": await createCa("etcd", "peer-ca"),
  };
  await rejected(t, /cannot import the credentials/, goodFile, "--pki-dir", tls);
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const earlier = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const keys = [
    privateKey.export({ type: "pkcs1", format: "pem" }),
    earlier.privateKey.export({ type: "sec1", format: "pem" }),
  ];
  await writeFile(join(tls, "service.key"), keys.join(""));
  await cluster.mustTriarch(["snapshot", "restore", goodFile, "--pki-dir", tls]);
  t.equal(await cluster.readText("pki/sa.key"), privateKey.export({ type: "pkcs8", format: "pem" }));
  const verifying = "pki/service-account-key-file-imported";
  t.equal(await cluster.readText(verifying), earlier.publicKey.export({ type: "spki", format: "pem" }));
  t.match(JSON.parse(await cluster.readText("cluster.json")), {
    settings: { "service-account-key-file": [verifying] },
  });
  t.equal(await cluster.readText("pki/ca.crt"), `${server.certificatePem.trim()}\n${client.certificatePem.trim()}\n`);
  for (const [name, { certificatePem }] of Object.entries(others))
    t.not((await cluster.readText(`pki/${name}.crt`).catch(() => "")).trim(), certificatePem.trim(), `${name} is new`);
});

t.test("a new server takes its fixed settings from its configuration file", async (t) => {
  const server = await scratchCluster(t, 20_650);
  const lines = ["name: old", "advertise-address: 127.0.0.1", "cluster-cidr: 10.42.0.0/16", "cluster-domain: a.test"];
  const config = await saved("config.yaml", [...lines, "zone: east"].join("\r\n"));
  const restore = ["snapshot", "restore", goodFile, "--config"];
  const misspelt = await server.triarch([...restore, await saved("misspelt.yaml", "cluster-cdir: 10.42.0.0/16")]);
  t.match(misspelt, { exitCode: 2, stderr: "cluster-cdir is not a known key" });
  await server.mustTriarch([...restore, config, "--cluster-cidr=10.52.0.0/16"]);
  const { name, settings } = JSON.parse(await server.readText("host.json")) as { name: string; settings: object };
  t.equal(name, "old");
  t.has(settings, { "cluster-cidr": "10.52.0.0/16", "cluster-domain": "a.test", zone: undefined }, "a flag wins");
});
