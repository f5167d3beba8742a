import t from "tap";
import type { StoreMember } from "@triarch/etcd-server";
import { withStoreMembers } from "../src/stores/store-servers.ts";
import { intactQuorum, type Survivor } from "../src/quorum/survivors.ts";

const server = (n: number) => ({
  name: `s${n}`,
  apiUrl: `https://[fd00::${n}]:6443`,
  etcdUrl: `https://[fd00::${n}]:2379`,
  peerUrl: `https://[fd00::${n}]:2380`,
});
const member = (n: number, isLearner = false): StoreMember => {
  const { name, peerUrl, etcdUrl } = server(n);
  return { id: BigInt(n), name, peerUrls: [peerUrl], clientUrls: [etcdUrl], isLearner };
};
const survivor = (n: number, members: readonly StoreMember[], damage: readonly string[] = []): Survivor => {
  return { ...server(n), term: 1, index: 9, commitIndex: 9, revision: 9, members, damage };
};

t.test("a quorum is a majority of the voters in the best store", async (t) => {
  const [two, withLearner] = [
    [member(1), member(2)],
    [member(1), member(2), member(3, true)],
  ];
  t.equal(intactQuorum({ survivors: [survivor(1, two)] }), undefined);
  t.same(intactQuorum({ survivors: [survivor(1, two), survivor(2, two)] }), ["s1", "s2"]);
  t.equal(intactQuorum({ survivors: [survivor(1, two), survivor(2, two, ["damaged"])] }), undefined);
  t.equal(intactQuorum({ survivors: [survivor(1, withLearner), survivor(3, withLearner)] }), undefined);
  t.same(intactQuorum({ survivors: [survivor(1, [member(1), member(2, true)])] }), ["s1"]);
});

t.test("the store's members complete the cached list", async (t) => {
  const unstarted = { ...member(3), name: "", clientUrls: [] };
  t.same(withStoreMembers([server(1)], [member(1), member(2), unstarted]), [
    server(1),
    { ...server(2), id: "2" },
    { ...server(3), name: "3", id: "3" },
  ]);
});
