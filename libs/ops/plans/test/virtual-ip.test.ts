import t from "tap";
import { seededRng } from "@triarch/base";
import { planVirtualIp, virtualIpReport, type VirtualIpPeer, type VirtualIpView } from "../src/index.ts";

const idle = { canHold: true };

/** The view of server b. */
function view(a: VirtualIpPeer["report"], c: VirtualIpPeer["report"], own: Partial<VirtualIpView> = {}): VirtualIpView {
  const peers = [
    { name: "a", report: a },
    { name: "c", report: c },
  ];
  return { name: "b", canHold: true, unchangedMs: 0, epoch: undefined, epochSeen: 0, peers, ...own };
}

const kindOf = (seen: VirtualIpView): string => planVirtualIp(seen).kind;

t.test("the first server by name that can hold the address claims it", async (t) => {
  t.equal(kindOf(view(idle, idle)), "wait");
  t.strictSame(planVirtualIp(view("gone", idle, { epochSeen: 4 })), { kind: "claim", epoch: 5 });
  t.strictSame(planVirtualIp(view({ canHold: false, epoch: 7 }, idle)), { kind: "claim", epoch: 8 });
  t.equal(kindOf(view("gone", idle, { canHold: false })), "wait", "not without a quorum");
  t.equal(kindOf(view("gone", "unknown")), "wait", "not before it has heard the others");
});

t.test("a holder that works is not displaced", async (t) => {
  t.equal(kindOf(view("gone", { canHold: true, epoch: 1 })), "wait");
  t.equal(kindOf(view("gone", { canHold: true, heard: { holder: "a", epoch: 1 } })), "wait", "heard through c");
  t.equal(kindOf(view({ canHold: false }, { canHold: true, heard: { holder: "a", epoch: 1 } })), "claim");
  t.equal(kindOf(view("gone", "gone")), "wait", "by a server that has just returned");
  t.equal(kindOf(view("gone", "gone", { unchangedMs: 3_000 })), "claim", "unless the other supervisors stay away");
});

t.test("a holder releases the address to a later claim, or when it cannot serve", async (t) => {
  t.equal(kindOf(view(idle, { canHold: true, epoch: 3 }, { epoch: 2 })), "release");
  t.equal(kindOf(view({ canHold: true, epoch: 2 }, idle, { epoch: 2 })), "release", "the name breaks a tie");
  t.strictSame(planVirtualIp(view(idle, { canHold: true, epoch: 2 }, { epoch: 2 })), {
    kind: "keep",
    isContested: true,
  });
  t.equal(
    kindOf(view(idle, idle, { epoch: 2, canHold: false, unchangedMs: 1_000 })),
    "keep",
    "while a successor may come",
  );
  t.equal(kindOf(view("gone", "gone", { epoch: 2, canHold: false, unchangedMs: 1_000 })), "release");
});

t.test("from any state, servers that all reach one of them settle on one holder that can serve", async (t) => {
  const violations: number[] = [];
  for (let seed = 1; seed <= 500; seed++) {
    const rng = seededRng(seed);
    const servers = ["a", "b", "c", "d", "e"].map((name): VirtualIpView => {
      const epoch = rng.int(3) === 0 ? 1 + rng.int(3) : undefined;
      return { name, canHold: rng.int(4) > 0, unchangedMs: 5_000, epoch, epochSeen: epoch ?? 0, peers: [] };
    });
    const hub = rng.int(servers.length);
    const cut = servers.map(() => servers.map(() => rng.int(3) === 0));
    const reaches = (i: number, j: number): boolean => i === hub || j === hub || cut[i]?.[j] !== true;
    const step = (i: number, own: VirtualIpView): VirtualIpView => {
      const peers = servers.flatMap((peer, j) =>
        i === j ? [] : [{ name: peer.name, report: reaches(i, j) ? virtualIpReport(peer) : ("gone" as const) }],
      );
      const action = planVirtualIp({ ...own, peers });
      const epoch = action.kind === "claim" ? action.epoch : action.kind === "keep" ? own.epoch : undefined;
      return { ...own, peers, epoch, epochSeen: Math.max(own.epochSeen, epoch ?? 0) };
    };
    for (let turn = 0; turn < 300; turn++) {
      const i = rng.int(servers.length);
      const own = servers[i];
      if (own !== undefined) servers[i] = step(i, own);
    }
    const holders = servers.filter(({ epoch }) => epoch !== undefined);
    const expected = servers.some(({ canHold }) => canHold) ? 1 : 0;
    if (holders.length !== expected || holders.some(({ canHold }) => !canHold)) violations.push(seed);
  }
  t.strictSame(violations, []);
});
