import { join } from "node:path";
import t from "tap";
import { assertDefined, utf8, utf8Text } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { freePorts, waitFor } from "@triarch/test-support";
import { startStoreMember, type MemberAccess } from "../src/index.ts";
import { LocalCluster } from "./local-cluster.ts";

t.test("an extension writes through its member, and can still read while it closes", async (t) => {
  const started: MemberAccess[] = [];
  const readAtClose: string[] = [];
  const store = await startStoreMember(systemPlatform, {
    name: "m1",
    dataDir: t.testdir({}),
    clusterToken: "test",
    initialMembers: [{ name: "m1", peerUrls: ["http://127.0.0.1:0"] }],
    listenPeer: { host: "127.0.0.1", port: 0 },
    logger: silentLogger,
    onFatal: (error) => t.error(error),
    startExtension: (member) => {
      started.push(member);
      return { close: async () => void readAtClose.push(utf8Text(assertDefined(member.read("k"), "k").value)) };
    },
  });
  await store.server.readBarrier();
  t.equal(started.length, 1);
  const member = assertDefined(started[0], "the extension has started");
  const absent = new Map([["k", 0]]);
  t.equal(await member.write(new Map([["k", utf8("first")]]), absent), true);
  t.equal(await member.write(new Map([["k", utf8("second")]]), absent), false);
  await store.close();
  t.same(readAtClose, ["first"]);
});

t.test("an extension learns that it leads only when it can read the last leader's writes", async (t) => {
  const seen: { member: string; leader: string | undefined; hasWrite: boolean; isElected: boolean }[] = [];
  let isElected = (_member: string) => false;
  const startExtension = (access: MemberAccess) => {
    const { member } = access;
    const record = () =>
      void seen.push({
        member,
        leader: access.leader(),
        hasWrite: access.read("k") !== undefined,
        isElected: isElected(member),
      });
    const unsubscribe = access.onLeaderChange(record);
    return { close: async () => unsubscribe() };
  };
  const root = t.testdir({});
  const ports = await freePorts(3);
  const initialMembers = ports.map((port, i) => ({ name: `m${i}`, peerUrls: [`http://127.0.0.1:${port}`] }));
  const shared = { clusterToken: "test", initialMembers, logger: silentLogger, startExtension };
  const stores = await Promise.all(
    ports.map((port, i) =>
      startStoreMember(systemPlatform, {
        ...shared,
        name: `m${i}`,
        dataDir: join(root, `m${i}`),
        listenPeer: { host: "127.0.0.1", port },
        onFatal: (error) => t.error(error),
      }),
    ),
  );
  await stores[0]!.server.put({ key: utf8("k"), value: utf8("v") });
  const old = stores.findIndex(({ server, memberId }) => server.leaderId() === memberId);
  isElected = (member) =>
    stores.some(({ server, memberId }, i) => member === `m${i}` && server.leaderId() === memberId);
  seen.length = 0;
  await stores[old]!.close();
  const leading = () => seen.find(({ member, leader }) => member !== `m${old}` && leader === member);
  await waitFor(async () => leading() !== undefined);
  await Promise.all(stores.map((store) => store.close()));
  const first = leading()!;
  t.equal(first.hasWrite, true);
  const atElection = seen.find((call) => call.member === first.member && call.isElected);
  t.strictSame([atElection?.member, atElection?.leader], [first.member, undefined], "no leader until it has caught up");
});

t.test("an extension's read barrier needs a quorum, also on a member that still names itself the leader", async (t) => {
  const accesses = new Map<string, MemberAccess>();
  const cluster = await LocalCluster.start(t, 3, {
    onAccess: (access) => void accesses.set(access.member, access),
  });
  const { name, server } = await cluster.leader();
  const [leader, followers] = [assertDefined(accesses.get(name), name), await cluster.followers()];
  const follower = assertDefined(accesses.get(followers[0] ?? ""), "a follower");
  const { header } = await server.put({ key: utf8("k"), value: utf8("v") });
  await follower.readBarrier();
  t.equal(follower.revision(), header?.revision);

  await Promise.all(followers.map((member) => cluster.stop(member)));
  const rejected = t.rejects(leader.readBarrier(), "the barrier waits until the member stops");
  await t.resolves(server.txn({}), "as in etcd, an empty transaction is a serializable read");
  await cluster.stop(name);
  await rejected;
});
