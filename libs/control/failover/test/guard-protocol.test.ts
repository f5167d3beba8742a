// What the exploration's model lacks: disks and stores of the past, incomplete messages, and large clusters.
import t from "tap";
import {
  deferralOf,
  formatGuardMemory,
  formatPermit,
  GuardProtocol,
  judgeTestimony,
  parseGuardMemory,
  planVerdict,
  type GuardRecord,
  type Roster,
} from "../src/index.ts";

const facts = { port: 1, stopMs: 5_000, kept: [], local: [], obstacle: undefined };
const ledger = { released: [], ledgerAgeMs: 60_000 };
let ids = 0;

function start(previous?: GuardProtocol, change: object = {}) {
  return new GuardProtocol(startOf(previous, change));
}

function startOf(previous?: GuardProtocol, change: object = {}) {
  return {
    node: "n0",
    leaseMs: 20_000,
    bootId: "b".repeat(36),
    nowMs: 0,
    newId: () => `${++ids}`.padStart(12, "0"),
    permit: previous && { ...previous.permit, ...change },
    memory: previous && parseGuardMemory(formatGuardMemory(previous.memory)),
  };
}

function committed(nodeCount = 3) {
  const guard = start();
  const renew = () => [guard.compose(facts), guard.acknowledged()][0]!;
  const witnesses = Array.from({ length: nodeCount }, (_, index) => {
    return { node: `n${index}`, address: "a", port: 1, run: index === 0 ? guard.memory.run : `r${index}`, since: 1 };
  });
  const roster: Roster = { id: "u", generation: 1, nodeCount, witnesses };
  guard.found(undefined);
  renew();
  guard.follow(roster);
  for (const call of guard.takeCalls({ hasSurvivors: false })) guard.responded(call, call.witness);
  guard.serve("n1", { kind: "visit" });
  return { guard, roster, renew, record: renew() };
}

t.test("a run survives a restart only while its releases are known to be complete", async (t) => {
  const { guard, record } = committed();
  const survives = (stored: Partial<GuardRecord>, permit: object = {}) => {
    const next = start(guard, permit);
    next.found({ ...record, ...stored });
    return next.memory.run === guard.memory.run;
  };
  t.ok(survives({}), "a crash");
  t.ok(survives({ renewal: 12, verdict: { kind: "fenced" } }, { bootId: "other" }), "a power cut");
  t.notOk(survives({ renewal: 1 }), "a restored store");
  t.notOk(survives({ renewal: 500 }), "a disk of the past");
  t.notOk(survives({ run: "later" }), "a later run");
  t.notOk(survives({}, { renewal: undefined }), "0.4.0 has run in between");
  const next = start(guard);
  next.found({ ...record, released: [["n1", "x"]] });
  t.same(next.memory.released, [["n1", "x"]], "the Lease completes the list");
});

t.test("a release is kept until its node has moved on, and the list has a bound", async (t) => {
  const { guard, roster } = committed();
  const { run } = guard.memory;
  const hear = (sentAtMs: number, liveIds?: string[]) => {
    guard.responded({ witness: roster.witnesses[1]!, request: { kind: "hello" }, sentAtMs }, { node: "n1", liveIds });
    return guard.memory.released.length;
  };
  guard.serve("n1", { kind: "release", run, ids: ["x"] });
  t.same([hear(1), hear(1, ["x"]), hear(-1, []), hear(1, ["y"])], [1, 1, 1, 0]);
  for (let id = 0; id < 200; id++) guard.serve("n1", { kind: "release", run, ids: [`${id}`] });
  t.same([guard.memory.released, guard.memory.run === run], [[], false]);
});

t.test("a response without a run releases nothing", async (t) => {
  const { guard } = committed();
  guard.tick(8_000);
  for (const call of guard.takeCalls({ hasSurvivors: false })) guard.responded(call, { node: call.witness.node });
  t.equal(guard.permit.standing, "committed");
});

t.test("a commitment or a witness that lacks a field proves nothing", async (t) => {
  const { roster, record } = committed();
  const proofWith = (own: object, others: object) => {
    const recordOf = (node: string, renewal: number): GuardRecord => {
      const { run } = roster.witnesses.find((witness) => witness.node === node)!;
      return { node, run, renewal, port: 1, ...ledger, ...others };
    };
    const atExpiry = new Map(["n1", "n2"].map((node) => [node, recordOf(node, 1)]));
    const commitment = { ...record.commitment!, ...own };
    return judgeTestimony({ node: "n0", commitment, roster, atExpiry, current: (node) => recordOf(node, 3) });
  };
  t.equal(proofWith({}, {}), "proven");
  for (const own of [{ id: undefined }, { rosterId: "u" }, { rosterId: "u/2" }])
    t.equal(proofWith(own, {}), "impossible");
  t.equal(proofWith({}, { released: undefined }), "impossible");
  t.equal(proofWith({}, { ledgerAgeMs: undefined }), "pending");
});

t.test("a response after the end of the lease does not revive a commitment whose token is out", async (t) => {
  const { guard, record } = committed();
  const tokensAt = (nowMs: number, hasSurvivors: boolean) => {
    guard.tick(nowMs);
    return guard.takeCalls({ hasSurvivors }).flatMap(({ request }) => ("tokens" in request ? request.tokens : []))[0];
  };
  t.equal(tokensAt(19_000, false), undefined);
  guard.compose(facts);
  t.same([tokensAt(20_000, true), tokensAt(23_000, false)], [undefined, record.commitment?.token]);
  guard.acknowledged();
  t.equal(guard.duty, "kill");
});

t.test(
  "a verdict ends a lease that a hidden pause has left running, unless a restore has brought it back",
  async (t) => {
    for (const [renewal, duty] of [
      [2, "kill"],
      [1, "none"],
    ] as const) {
      const { guard, record } = committed();
      guard.found({ ...record, renewal, verdict: { kind: "fenced" } });
      t.equal(guard.duty, duty);
    }
  },
);

t.test("only a caller's silence, or the node's own token, is evidence", async (t) => {
  const { roster, record } = committed();
  const verdict = (reports: Record<string, Partial<GuardRecord>>, id = roster.id) => {
    const records = (renewal: number) =>
      new Map(
        roster.witnesses.map((witness) => [witness.node, { ...witness, renewal, ...ledger, ...reports[witness.node] }]),
      );
    return planVerdict(record, {
      roster: { ...roster, id },
      atExpiry: records(1),
      current: (node) => records(3).get(node),
      hearingMs: 16_000,
      hasOwnKernel: true,
      silentMs: { guard: 41_000, machine: 41_000 },
    }).kind;
  };
  const { id = "", token = "" } = record.commitment ?? {};
  t.equal(verdict({ n1: { ports: { n0: "gone" } } }), "fenced");
  t.equal(verdict({ n2: { ports: { n0: "silent" } } }), "waiting", "n2 has never got through");
  t.equal(verdict({ n1: { ports: { n0: "refused" } } }), "noProof");
  t.equal(verdict({ n1: { ports: { n0: "open" }, tokens: [token] } }), "fenced");
  t.equal(verdict({ n1: { ports: { n0: "open" }, tokens: [id] } }), "waiting", "a witness knows only the id");
  t.equal(verdict({ n1: { ports: { n0: "gone" }, tokens: [token] } }, "restored"), "noProof");
});

t.test("a node that no caller has reached for a while withdraws", async (t) => {
  const { guard, renew } = committed();
  for (let nowMs = 0; nowMs <= 90_000; nowMs += 2_000) {
    guard.tick(nowMs);
    renew();
  }
  t.match([guard.permit.standing, renew().obstacle], ["free", /reaches its port/]);
});

t.test("one of 1,000 nodes is released in time although 499 are silent", async (t) => {
  const { guard } = committed(1_000);
  let [nowMs, callCount] = [8_000, 0];
  for (; guard.permit.standing === "committed"; guard.tick((nowMs += 500))) {
    for (const call of guard.takeCalls({ hasSurvivors: false })) {
      callCount++;
      if (Number(call.witness.node.slice(1)) >= 500) guard.responded(call, { ...call.witness, isReleased: true });
    }
  }
  t.same([guard.permit.standing, nowMs <= 13_000, callCount < 1_100], ["free", true, true]);
});

t.test("the longest permit has the length that 0.4.0 overwrites", async (t) => {
  const id = "i".repeat(12);
  const longest = { ids: [id, id], epoch: id, untilMs: 1e12, renewal: 1e9, killedAtMs: 9e12 };
  t.equal(formatPermit({ ...committed().guard.permit, ...longest }).length, 256);
});

/** Ticks to that time, and gives each release that is due the response of its witness, if it has one. */
function requestAt(guard: GuardProtocol, nowMs: number, responses: Record<string, "defers" | "releases">) {
  guard.tick(nowMs);
  for (const call of guard.takeCalls({ hasSurvivors: false })) {
    const { witness, request } = call;
    const response = { ...witness, isReleased: true };
    if (request.kind === "release" && witness.node in responses)
      guard.responded(call, responses[witness.node] === "defers" ? deferralOf(response, request) : response);
  }
  return guard.permit.standing === "committed" ? guard.permit.untilMs : guard.permit.standing;
}

t.test("deferrals extend the lease for as long as they come, and a release ends them", async (t) => {
  const { guard } = committed();
  for (let nowMs = 8_000; nowMs < 400_000; nowMs += 8_000) requestAt(guard, nowMs, { n1: "defers" });
  t.same([guard.permit.untilMs, guard.permit.renewedUntilMs], [412_000, 20_000]);
  t.equal(requestAt(guard, 400_000, { n2: "releases" }), 412_000, "n2 may have testified by now");
  t.equal(requestAt(guard, 402_000, { n1: "releases" }), "free");
  const other = committed().guard;
  t.same([requestAt(other, 8_000, { n1: "defers" }), requestAt(other, 28_000, {})], [28_000, "lapsed"]);
});

t.test("a restart keeps the deferrals and releases that can no longer be requested", async (t) => {
  const { guard } = committed(5);
  t.equal(requestAt(guard, 8_000, { n1: "defers" }), 20_000, "three witnesses remain");
  t.equal(requestAt(guard, 10_000, { n2: "releases" }), 28_000);
  t.equal(requestAt(start(guard), 25_000, { n1: "defers" }), 45_000);
});

t.test("a witness that may have lost a deferral testifies only after it has run out", async (t) => {
  const { guard, roster, record } = committed();
  const result = (ledgerAgeMs: number | undefined) => {
    const records = (renewal: number) =>
      new Map(roster.witnesses.map((witness) => [witness.node, { ...witness, renewal, released: [], ledgerAgeMs }]));
    const [atExpiry, current] = [records(1), (node: string) => records(3).get(node)];
    return judgeTestimony({ node: "n0", commitment: record.commitment!, roster, atExpiry, current });
  };
  t.same([result(24_999), result(25_000), result(undefined)], ["pending", "proven", "pending"]);
  const ageOf = (permit: object) =>
    new GuardProtocol({ ...startOf(guard, permit), nowMs: 7_000 }).compose(facts).ledgerAgeMs;
  t.same([ageOf({}), ageOf({ bootId: "other" })], [7_000, 0], "a restart loses none, and a reboot may");
});
