import t from "tap";
import { checkAdd } from "../src/members/member-rules.ts";

function add({
  voters,
  joining,
  besideStandbys = true,
}: {
  voters: number;
  joining: number;
  besideStandbys?: boolean;
}): void {
  const memberAt = (i: number) => ({
    id: BigInt(i + 1),
    name: i < voters ? `s${i}` : "",
    isLearner: i >= voters,
    peerUrls: [`https://s${i}:2380`],
    clientUrls: [],
  });
  const members = Array.from({ length: voters + joining }, (_, i) => memberAt(i));
  const view = { self: 1n, members, isRemoved: () => false, isConnected: () => true, match: () => 0 };
  checkAdd(view, memberAt(members.length), 0n, { besideStandbys });
}

t.test("two servers may join a single voter together, and any other cluster in turn", async (t) => {
  const tooMany = /too many learner members/;
  t.doesNotThrow(() => add({ voters: 1, joining: 1 }));
  t.throws(() => add({ voters: 1, joining: 2 }), tooMany);
  t.throws(() => add({ voters: 2, joining: 1 }), tooMany);
  t.throws(() => add({ voters: 1, joining: 1, besideStandbys: false }), tooMany, "etcd's clients keep its limit");
});
