import { once } from "node:events";
import { Etcd3, type IWatchResponse } from "etcd3";
import t from "tap";
import { messageOf, retry } from "@triarch/base";
import { startEtcdCluster } from "./etcd-cluster.ts";
import { eventsOf, until } from "./etcd3-suite.ts";

// The npm package etcd3, configured with all three members, while the member that it is using stops.

t.setTimeout(60_000);
const cluster = await startEtcdCluster(t.testdir({}));
t.teardown(() => cluster.close());
const { ca, client: pair } = cluster.credentials;
const client = new Etcd3({
  hosts: cluster.ports.map(({ url }) => url.replace("127.0.0.1", "localhost")),
  credentials: {
    rootCertificate: Buffer.from(ca.certificatePem),
    privateKey: Buffer.from(pair.keyPem),
    certChain: Buffer.from(pair.certificatePem),
  },
});
t.teardown(() => client.close());

t.test("a watch resumes on another member with each event once; calls and leases survive", async (t) => {
  const lease = client.lease(30);
  await lease.put("kept").value("1");
  const watcher = client.watch().prefix("w/").watcher();
  const seen = eventsOf(watcher);
  const [{ header }] = (await once(watcher, "connected")) as [IWatchResponse];
  await client.put("w/1").value("before");
  await until(watcher, () => seen.length === 1);

  const serving = cluster.ports.find(({ memberId }) => String(memberId) === header.member_id);
  if (serving === undefined) throw new Error(`no member has the id ${header.member_id}`);
  const left = once(watcher, "disconnected");
  await cluster.stop(serving);
  await left;
  await cluster.leader(); // wait until the other two agree on a leader
  const expected = ["Put w/1 before"];
  for (let i = 2; i < 20; i++) {
    await client.put(`w/${i}`).value("after");
    expected.push(`Put w/${i} after`);
  }
  await until(watcher, () => seen.length >= expected.length);
  t.strictSame(seen, expected);
  // etcd3 picks a member at random until it has failed three times, and does not retry a stream elsewhere.
  const isTransient = (error: unknown) =>
    new RegExp(`ECONNREFUSED \\S+:${new URL(serving.url).port}\\b`).test(messageOf(error));
  t.match(await retry(() => lease.keepaliveOnce(), { attemptsMax: 20, pauseMs: 0, isTransient }), { TTL: "30" });
  t.equal(await client.get("kept").string(), "1");
  await watcher.cancel();
  await lease.revoke();
});
