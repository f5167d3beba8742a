import { rmSync } from "node:fs";
import t from "tap";
import { utf8, utf8Text } from "@triarch/base";
import type { Member } from "@triarch/etcd-proto";
import { freePorts, waitFor } from "@triarch/test-support";
import { EtcdServerError, memberIdText, type EtcdServer, type RunningStore } from "../src/index.ts";
import { LocalCluster } from "./local-cluster.ts";
import { type StoreOptions } from "./start-store.ts";

t.setTimeout(60_000);

interface Added {
  readonly id: bigint;
  readonly url: string;
  /** The options for every start of the member. */
  readonly options: Partial<StoreOptions>;
}

/** Adds a member to the cluster without starting it. */
async function add(server: EtcdServer, name: string, isLearner: boolean, replacedId = 0n): Promise<Added> {
  const [port = 0] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const { member, members } = await server.memberAdd({ peerUrls: [url], isLearner, replacedId });
  const id = member?.id ?? 0n;
  const initialMembers = members.map((listed) => ({
    id: listed.id,
    name: listed.id === id ? name : listed.name,
    peerUrls: listed.peerUrls,
  }));
  const clusterId = server.header().clusterId;
  return { id, url, options: { initialMembers, clusterId, join: true, clientUrls: [`http://${name}.test`] } };
}

/** Retries until the promotion is accepted, as operators usually do. */
async function promote(server: EtcdServer, id: bigint): Promise<readonly Member[]> {
  let members: readonly Member[] = [];
  await waitFor(
    async () => {
      try {
        ({ members } = await server.memberPromote({ id }));
        return true;
      } catch (error) {
        if (error instanceof EtcdServerError && error.failure.code === "learnerNotReady") return false;
        throw error;
      }
    },
    { what: "the learner to be in sync", retries: () => true },
  );
  return members;
}

const rejected = (code: string, message: string | RegExp) => ({ name: "EtcdServerError", failure: { code }, message });
const put = (server: EtcdServer, key: string) => server.put({ key: utf8(key), value: utf8("v") });
const keysOf = async ({ server }: RunningStore, serializable = false): Promise<readonly string[]> => {
  const { kvs } = await server.range({ key: utf8("/"), rangeEnd: utf8("0"), serializable });
  return kvs.map(({ key }) => utf8Text(key));
};

t.test("a member joins as a learner, catches up, is promoted, and survives a restart of everyone", async (t) => {
  const cluster = await LocalCluster.start(t, 3, { requestTimeoutMs: 4_000 });
  const { server } = await cluster.leader();
  for (let i = 0; i < 50; i++) await put(server, `/k/${i}`);
  const follower = cluster.member((await cluster.followers())[0] ?? "").server;
  const added = await add(follower, "m4", true);
  const listed = await server.memberList({ linearizable: true });
  t.match(
    listed.members.find(({ id }) => id === added.id),
    { name: "", isLearner: true, peerUrls: [added.url] },
    "told through a follower",
  );
  await t.rejects(
    server.memberPromote({ id: added.id }),
    rejected("learnerNotReady", "etcdserver: can only promote a learner member which is in sync with leader"),
  );
  await t.rejects(
    add(server, "m5", true),
    rejected("tooManyLearners", "etcdserver: too many learner members in cluster"),
  );

  const joined = await cluster.startMember("m4", added.options);
  t.equal(joined.memberId, added.id);
  await waitFor(
    async () => {
      const { members } = await follower.memberList({ linearizable: true });
      return members.some(({ id, name, clientUrls }) => id === added.id && name === "m4" && clientUrls.length === 1);
    },
    { what: "its name to be known", retries: () => true },
  );
  t.equal((await joined.server.status()).isLearner, true);
  t.equal(joined.server.storeStatus().role, "learner");
  const members = await promote(follower, added.id);
  t.strictSame(
    members.map(({ isLearner }) => isLearner),
    [false, false, false, false],
  );
  await t.rejects(
    server.memberPromote({ id: added.id }),
    rejected("memberNotLearner", "etcdserver: can only promote a learner member"),
  );
  await waitFor(async () => !(await joined.server.status()).isLearner, { what: "m4 to see it", retries: () => true });
  t.equal((await keysOf(joined)).length, 50);

  const names = ["m1", "m2", "m3", "m4"];
  await Promise.all(names.map((name) => cluster.stop(name)));
  await Promise.all(names.map((name) => cluster.startMember(name, name === "m4" ? added.options : {})));
  await cluster.leader();
  for (const name of names) {
    t.equal((await cluster.member(name).server.memberList({ linearizable: true })).members.length, 4, name);
    t.equal((await keysOf(cluster.member(name))).length, 50);
  }
  // Four members: the quorum is three.
  await cluster.stop("m1");
  await put((await cluster.leader()).server, "/three/of/four");
  await cluster.stop("m2");
  await t.rejects(put(cluster.member("m3").server, "/two/of/four"));
});

t.test("a removed member stops by itself and is rejected permanently, also after the others restart", async (t) => {
  const cluster = await LocalCluster.start(t, 3);
  const { server, name: leader } = await cluster.leader();
  const [victim = "", other = ""] = await cluster.followers();
  const id = cluster.idOf(victim);
  const { members } = await server.memberRemove({ id });
  t.equal(members.length, 2);
  const said = await cluster.died(victim);
  t.match(said, `member ${memberIdText(id)} was removed from the cluster`);
  t.match(said, "delete its data directory");
  await t.rejects(server.memberRemove({ id }), rejected("memberNotFound", "etcdserver: member not found"));

  await Promise.all([leader, other].map((name) => cluster.stop(name)));
  await Promise.all([leader, other].map((name) => cluster.startMember(name)));
  await put((await cluster.leader()).server, "/without/it");
  // Even if its own log lacks the removal, the other members have it on disk.
  const ended = await cluster.startMember(victim).then(
    () => cluster.died(victim),
    (error: Error) => error.message,
  );
  t.match(ended, "was removed from the cluster");
});

t.test("removing the leader transfers leadership first, the response arrives, and the cluster continues", async (t) => {
  const cluster = await LocalCluster.start(t, 3);
  const { server, name: leader } = await cluster.leader();
  // Select by name, because on a busy machine another member may lead by now.
  const rest = ["m1", "m2", "m3"].filter((name) => name !== leader);
  const { members } = await server.memberRemove({ id: cluster.idOf(leader) });
  t.equal(members.length, 2);
  t.match(await cluster.died(leader), "was removed from the cluster");
  const next = await cluster.leader();
  t.ok(rest.includes(next.name));
  await put(next.server, "/after");
  const [other = ""] = rest.filter((name) => name !== next.name);
  await next.server.memberRemove({ id: cluster.idOf(other) });
  await t.rejects(
    next.server.memberRemove({ id: cluster.idOf(next.name) }),
    rejected("notEnoughStartedMembers", /not enough started members/),
    "no member would be left",
  );
});

t.test("changes that would lose the quorum are rejected", async (t) => {
  const cluster = await LocalCluster.start(t, 3);
  const [down = "", up = ""] = await cluster.followers();
  await cluster.stop(down);
  const { server } = await cluster.leader();
  await waitFor(
    async () => {
      const error = await server.memberRemove({ id: cluster.idOf(up) }).catch((caught: unknown) => caught);
      if (!(error instanceof EtcdServerError)) throw new Error("removed one of two that are up");
      return error.failure.code === "unhealthyCluster";
    },
    { what: "the leader to miss it", retries: () => true },
  );
  await t.rejects(add(server, "m4", false), rejected("unhealthyCluster", "etcdserver: unhealthy cluster"));
  await t.rejects(server.memberAdd({ peerUrls: ["nonsense"], isLearner: true }), rejected("badMemberUrls", /invalid/));
  await t.rejects(server.memberAdd({ peerUrls: [], isLearner: true }), rejected("badMemberUrls", /invalid/));
  await server.memberRemove({ id: cluster.idOf(down) });
  t.equal((await server.memberList({ linearizable: true })).members.length, 2, "one that is down may go");
  await t.rejects(
    server.memberUpdate({ id: 7n, peerUrls: ["http://127.0.0.1:1"] }),
    rejected("memberNotFound", /not found/),
  );
  const two = (await server.memberList({ linearizable: true })).members;
  const taken = two.find(({ name }) => name === up)?.peerUrls ?? [];
  const other = two.find(({ name }) => name !== up)?.id ?? 0n;
  await t.rejects(server.memberAdd({ peerUrls: taken, isLearner: true }), rejected("peerUrlsExist", /already exists/));
  await t.rejects(server.memberUpdate({ id: other, peerUrls: taken }), rejected("peerUrlsExist", /already exists/));
});

t.test("a member is reached at its new address after its peer URL was updated", async (t) => {
  const cluster = await LocalCluster.start(t, 3);
  const [moved = ""] = await cluster.followers();
  const { server } = await cluster.leader();
  const [port = 0] = await freePorts(1);
  const peerUrls = [`http://127.0.0.1:${port}`];
  await server.memberUpdate({ id: cluster.idOf(moved), peerUrls });
  await cluster.stop(moved);
  const store = await cluster.startMember(moved, { listenPeer: { host: "127.0.0.1", port } });
  await put(server, "/moved");
  await waitFor(async () => (await keysOf(store, true)).includes("/moved"), {
    what: "it to be reached there",
    retries: () => true,
  });
  const { members } = await store.server.memberList({ linearizable: true });
  t.strictSame(members.find(({ name }) => name === moved)?.peerUrls, peerUrls);
});

t.test("a dead member is replaced: its successor is a learner first, then takes its place in one step", async (t) => {
  const cluster = await LocalCluster.start(t, 3);
  for (let i = 0; i < 20; i++) await put((await cluster.leader()).server, `/k/${i}`);
  const [dead = "", living = ""] = await cluster.followers();
  const deadId = cluster.idOf(dead);
  await cluster.stop(dead);
  const { server } = await cluster.leader();
  await waitFor(
    async () => {
      const error = await server.memberRemove({ id: cluster.idOf(living) }).catch((caught: unknown) => caught);
      if (!(error instanceof EtcdServerError)) throw new Error("removed one of two that are up");
      return error.failure.code === "unhealthyCluster";
    },
    { what: "the leader to notice that it is down, and etcd's rejection", retries: () => true },
  );
  await t.rejects(add(server, "m4", true), rejected("unhealthyCluster", /unhealthy/), "etcd's rule");
  await t.rejects(add(server, "m4", true, 77n), rejected("memberNotFound", /not found/));
  const added = await add(cluster.member(living).server, "m4", true, deadId);
  await t.rejects(
    server.memberReplace({ learnerId: added.id, removedId: deadId }),
    rejected("learnerNotReady", /in sync with leader/),
  );
  const joined = await cluster.startMember("m4", added.options);
  await waitFor(
    async () => {
      const { members } = await server.memberReplace({ learnerId: added.id, removedId: deadId });
      t.equal(members.length, 3);
      t.notOk(members.some(({ id, isLearner }) => id === deadId || isLearner));
      return true;
    },
    { what: "the learner to be in sync", retries: () => true },
  );
  t.equal((await keysOf(joined)).length, 20);
  // Two of the three current members, including the new one, form a quorum.
  await cluster.stop(living);
  await put((await cluster.leader()).server, "/with/the/new/one");
  const ended = await cluster.startMember(dead).then(
    () => cluster.died(dead),
    (error: Error) => error.message,
  );
  t.match(ended, "was removed from the cluster");
});

t.test("a member that lost its log may not rejoin under its id", async (t) => {
  const cluster = await LocalCluster.start(t, 3, { clientUrls: ["http://client.test"] });
  const [lost = ""] = await cluster.followers();
  const { server } = await cluster.leader();
  await waitFor(
    async () => {
      const { members } = await server.memberList({ linearizable: true });
      return members.every(({ clientUrls }) => clientUrls.length > 0);
    },
    { what: "all to have told their URLs", retries: () => true },
  );
  await cluster.stop(lost);
  rmSync(cluster.dir(lost), { recursive: true });
  await cluster.startMember(lost);
  t.match(await cluster.died(lost), /comes without its log: it must be replaced under a new id/);
  await cluster.startMember(lost);
  t.match(await cluster.died(lost), /comes without its log/, "also the second time");
});

t.test("concurrent changes are serialized", async (t) => {
  const cluster = await LocalCluster.start(t, 3);
  await cluster.leader();
  const requested = Array.from({ length: 4 }).flatMap((_, round) =>
    cluster.running.map(({ server }, i) =>
      server.memberAdd({ peerUrls: [`http://127.0.0.1:${round * 10 + i + 1}`], isLearner: true }),
    ),
  );
  const outcomes = await Promise.allSettled(requested);
  t.equal(outcomes.filter(({ status }) => status === "fulfilled").length, 1, "one learner at a time");
  for (const outcome of outcomes) {
    if (outcome.status === "rejected") t.match(outcome.reason, { failure: { code: "tooManyLearners" } });
  }
  const { server } = await cluster.leader();
  const { members } = await server.memberList({ linearizable: true });
  t.equal(members.length, 4);
  t.strictSame([...server.storeStatus().members].length, 4);
});
