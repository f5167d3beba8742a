// Continuous backup against a real S3 server: writes go on through leader kills and a bucket outage, all three servers are
// destroyed, and the cluster is rebuilt on new addresses from the bucket and the key alone.
import { randomInt } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { CreateBucketCommand } from "@aws-sdk/client-s3";
import t from "tap";
import { connectWith } from "@triarch/access";
import { openS3Folder } from "@triarch/backup";
import { seededRng } from "@triarch/base";
import { patienceMs, TestHost } from "../hosts/test-host.ts";
import { until } from "../support/until.ts";
import { credentialsText, seaweedClient, startSeaweed, withoutSeaweed } from "./seaweed.ts";

type State = Readonly<Record<string, string>>;
interface Write {
  /** 0 for a deletion. */
  readonly revision: number;
  readonly startedMs: number;
  readonly acknowledgedMs: number;
  readonly state: State;
}

const seed = Number(process.env["SEED"] ?? randomInt(2 ** 31));
const rng = seededRng(seed);
const lagMsMax = 2_000;
t.setTimeout(900_000);

/** Writes one change at a time, each until some server acknowledges it. */
async function startWriter(hosts: readonly TestHost[]) {
  const clients = await Promise.all(hosts.map(({ kubeconfig }) => connectWith(kubeconfig, "model", 3_000)));
  const writes: Write[] = [];
  let isStopped = false;
  const send = (name: string, value: string | undefined): Promise<number> => {
    const path = `/api/v1/namespaces/model/configmaps/${name}`;
    const body = { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data: { value } };
    const headers = { "content-type": "application/apply-patch+yaml" };
    let attempt = 0;
    return until(`a write of ${name}`, patienceMs, async () => {
      const client = clients[attempt++ % clients.length]!;
      if (value === undefined) {
        const { statusCode } = await client.raw({ method: "DELETE", path });
        return statusCode === 200 || statusCode === 404 ? 0 : undefined;
      }
      const response = await client.raw({ method: "PATCH", path: `${path}?fieldManager=model`, headers, body });
      const { metadata } = JSON.parse(Buffer.from(response.body).toString()) as {
        metadata: { resourceVersion: string };
      };
      return response.statusCode < 300 ? Number(metadata.resourceVersion) : undefined;
    });
  };
  const running = (async () => {
    for (let count = 0; !isStopped; count++) {
      const name = `item-${rng.int(12)}`;
      const { [name]: old, ...others } = writes.at(-1)?.state ?? {};
      const value = old !== undefined && rng.int(4) === 0 ? undefined : `value-${count}`;
      const startedMs = Date.now();
      const revision = await send(name, value);
      writes.push({
        revision,
        startedMs,
        acknowledgedMs: Date.now(),
        state: value ? { ...others, [name]: value } : others,
      });
      await delay(30);
    }
  })();
  const stop = async (): Promise<void> => {
    isStopped = true;
    await running;
    await Promise.all(clients.map(async (client) => client.close()));
  };
  const more = (count: number, from = writes.length) =>
    until(`${count} writes`, patienceMs, async () => writes.length >= from + count || undefined);
  return { writes, stop, more };
}

function stateOf(list: string): State {
  const { items } = JSON.parse(list) as { items: { metadata: { name: string }; data: { value: string } }[] };
  const own = items.filter(({ metadata }) => metadata.name.startsWith("item-"));
  return Object.fromEntries(own.map(({ metadata, data }) => [metadata.name, data.value]));
}

async function joinServers(first: TestHost, others: readonly TestHost[]): Promise<void> {
  for (const host of others) {
    const token = await first.triarch("token", "create", "--role", "server");
    await host.start("server", "--join", `https://${first.address}:6443`, "--token", token, ...host.onLoopback);
  }
}

t.test(`continuous backup, seed ${seed}`, { skip: withoutSeaweed, timeout: 800_000 }, async (t) => {
  const create = (name: string, number: number) => TestHost.create({ name, address: `127.0.88.${number}` });
  const [s1, s2, s3] = await Promise.all([create("s1", 1), create("s2", 2), create("s3", 3)]);
  const [n1, n2, n3, laptop] = await Promise.all([
    create("n1", 11),
    create("n2", 12),
    create("n3", 13),
    create("pc", 20),
  ]);
  const servers = [s1, s2, s3];
  using bucket = await startSeaweed(join(laptop.folder, "weed"));
  t.teardown(() => Promise.all([...servers, n1, n2, n3, laptop].map((host) => host.destroy())));
  const [credentialsFile, keyFile] = [join(laptop.folder, "s3"), join(laptop.folder, "key")];
  await writeFile(credentialsFile, credentialsText);
  const url = "s3://backups/prod";
  const s3Flags = ["--s3-endpoint", bucket.endpoint, "--s3-credentials-file", credentialsFile];
  const source = [...s3Flags, "--key-file", keyFile];
  await s1.start("server", "--cluster-init", ...s1.onLoopback);
  await joinServers(s1, [s2, s3]);
  const client = seaweedClient(bucket.endpoint);
  await until("the bucket", patienceMs, () => client.send(new CreateBucketCommand({ Bucket: "backups" })));
  client.destroy();
  using folder = await openS3Folder({ url, endpoint: bucket.endpoint, credentialsFile });
  const segments = async () => (await folder.list({ startingWith: "changes/" })).map(({ name }) => name);
  const shows = (host: TestHost, args: string[], pattern: RegExp, isShown = true) =>
    until(
      `${args.join(" ")} and ${pattern}`,
      patienceMs,
      async () => pattern.test((await host.try(...args)).stdout) === isShown || undefined,
    );

  const recipient = await laptop.triarch("snapshot", "keygen", keyFile);
  const wrong = await s1.try("snapshot", "schedule", "--s3-url", "s3://backups/x", ...s3Flags.slice(0, 3), "/none");
  t.match(wrong.stderr, /rejected: on s\d: cannot read the S3 credentials/);
  await s1.triarch("snapshot", "schedule", "--continuous", "--recipient", recipient, "--s3-url", url, ...s3Flags);
  await shows(s1, ["status"], /restorable to any second/);
  await s1.kubectl("patch", "cluster", "default", "--type=merge", "-p", '{"spec":{"backup":{"keepDaily":7}}}');
  await shows(s2, ["snapshot", "schedule"], /encrypted for[^]*upload to +s3/);
  await shows(s2, ["snapshot", "schedule"], /keep +24, 7 daily/);
  await s1.kubectl("create", "namespace", "model");

  const writer = await startWriter(servers);
  const killLeader = async (): Promise<void> => {
    const name = await until(
      "a leader",
      patienceMs,
      async () => (await s1.status()).members.find(({ role }) => role === "leader")?.name,
    );
    const leader = servers.find((host) => host.name === name)!;
    await leader.crash();
    await writer.more(40);
    await leader.start("server");
  };
  await writer.more(40);
  await killLeader();
  bucket.signal("SIGSTOP");
  await writer.more(40);
  await killLeader();
  await shows(s1, ["status"], /backups from s\d to s3:\/\/backups\/prod are failing/);
  bucket.signal("SIGCONT");
  await shows(s1, ["status"], /are failing/, false);
  await killLeader();
  await writer.stop();
  const { writes } = writer;
  t.notMatch(await s1.triarch("status"), /has a gap/);

  const drill = await s2.triarch("drill", "run", "point-in-time-restore", "--key-file", keyFile, "-o", "json");
  t.match(JSON.parse(drill), { passed: true, lostWrites: 0, catchUpMs: Number });
  t.match(await s1.triarch("snapshot", "schedule"), /last drill .* passed/);
  await s1.kubectl("delete", "configmaps", "--all", "-n", "model");
  const lastWrite = writes.findLast(({ revision }) => revision > 0)!;
  await s1.triarch("snapshot", "restore", url, ...source, "-n", "model", "--to-revision", String(lastWrite.revision));
  const final = stateOf(await s1.kubectl("get", "configmaps", "-n", "model", "-o", "json"));
  t.same(final, lastWrite.state, "one namespace is restored to a point");
  await delay(lagMsMax);
  const caPem = await readFile(join(s1.dataDir, "pki/ca.key"), "utf8");
  await Promise.all(servers.map((host) => host.crash()));
  await Promise.all(servers.map((host) => host.destroy()));
  t.ok((await segments()).every((name) => name.endsWith(".age")));

  await n1.triarch(
    "snapshot",
    "restore",
    url,
    ...source,
    "--latest",
    "--name",
    "n1",
    "--advertise-address",
    n1.address,
  );
  await n1.start("server", ...n1.onLoopback);
  await joinServers(n1, [n2, n3]);
  t.same(stateOf(await n3.kubectl("get", "configmaps", "-n", "model", "-o", "json")), final, "nothing is lost");
  t.equal(await readFile(join(n3.dataDir, "pki/ca.key"), "utf8"), caPem);
  await n1.kubectl("create", "configmap", "item-after", "-n", "model", "--from-literal=value=new");
  const stateAt = async (...point: string[]): Promise<State> =>
    stateOf(
      await laptop.triarch("snapshot", "get", url, "configmaps", "-n", "model", "-o", "json", ...source, ...point),
    );
  await until("the new history", patienceMs, async () => (await stateAt("--latest"))["item-after"]);
  const drillOf = (text: string) => (JSON.parse(text) as { drill?: { atMs: number; passed: boolean } }).drill;
  const scheduledMs = Date.now();
  await n1.triarch("snapshot", "schedule", "--drill-every", "10s", "--drill-key-file", keyFile);
  const scheduled = await until("the scheduled drill", patienceMs, async () => {
    const result = drillOf(await n1.triarch("snapshot", "schedule", "-o", "json"));
    return (result?.atMs ?? 0) > scheduledMs ? result : delay(1_000, undefined);
  });
  t.match(scheduled, { passed: true });
  await n1.triarch("snapshot", "schedule", "--drill-every", "0");
  await Promise.all([n1, n2, n3].map((host) => host.stop()));

  const puts = writes.filter(({ revision }) => revision > 0);
  for (let i = 0; i < 10; i++) {
    const { revision, state } = puts[rng.int(puts.length)]!;
    t.same(await stateAt("--to-revision", String(revision)), state, `revision ${revision}`);
    const atMs = writes[rng.int(writes.length)]!.acknowledgedMs;
    const earliest = writes.findLastIndex(({ acknowledgedMs }) => acknowledgedMs <= atMs - lagMsMax);
    const possible = [{}, ...writes.filter(({ startedMs }) => startedMs <= atMs).map((write) => write.state)].slice(
      earliest + 1,
    );
    const restored = await stateAt("--to-time", new Date(atMs).toISOString());
    t.ok(
      possible.some((candidate) => isDeepStrictEqual(candidate, restored)),
      new Date(atMs).toISOString(),
    );
  }
  const history = await laptop.triarch("snapshot", "history", url, "cm", "item-3", "-n", "model", ...source);
  t.match(history, /created +model +model[^]*deleted/);
  const listed = await laptop.triarch("snapshot", "list", url, ...s3Flags);
  t.equal(listed.split("RESTORABLE FROM")[1]?.trim().split("\n").length, 3, "one window before the restore, one after");
  await laptop.triarch("snapshot", "export", url, "plain.db", ...source, "--to-revision", String(lastWrite.revision));
  t.same(
    stateOf(await laptop.triarch("snapshot", "get", "plain.db", "cm", "-n", "model", "-o", "json")),
    lastWrite.state,
  );
  const diff = await laptop.triarch(
    "snapshot",
    "diff",
    url,
    ...source,
    "-n",
    "model",
    "--from-revision",
    String(lastWrite.revision),
  );
  t.match(diff, "+ configmaps model/item-after");
  t.comment(`${writes.length} writes\n${history}\n${listed}`);
});
