// Commitments that are released by the end of a run, against the controller's proof, with lost and late messages, and links that come and go.
import t from "tap";
import { seededRng } from "@triarch/base";
import { EventQueue } from "@triarch/test-support";
import {
  Bond,
  guardTiming,
  judgeTestimony,
  planRoster,
  type GuardRecord,
  type Offer,
  type Roster,
} from "../src/index.ts";

const [stepMs, leaseMs] = [500, 20_000];

interface Options {
  readonly accidents: "any" | "outages";
  readonly skipsWitnesses?: true;
}

function simulate(seed: number, { accidents, skipsWitnesses }: Options) {
  const rng = seededRng(seed);
  const names = Array.from({ length: 2 + rng.int(5) }, (_, index) => `n${index}`);
  const guards = names.map((name) => ({
    name,
    bond: new Bond(undefined),
    run: "0",
    ackedAtMs: 0,
    dueAtMs: 0,
    hasApi: true,
    side: 0,
    roster: undefined as Roster | undefined,
  }));
  const stored = new Map<string, GuardRecord & { readonly atMs: number }>();
  const hearings = new Map<GuardRecord, Map<string, GuardRecord>>();
  const later = new EventQueue();
  const result = { fenced: 0, lapses: 0, released: 0, violation: undefined as string | undefined };
  let [nowMs, runs] = [0, 0];
  let roster: Roster | undefined;
  const delayed = (run: () => void) => later.add(accidents === "any" && rng.next() < 0.03 ? rng.int(30_000) : 0, run);

  function renew(guard: (typeof guards)[number]): void {
    const [before, sentAtMs] = [stored.get(guard.name), nowMs];
    if (before?.verdict !== undefined) guard.run = String(++runs);
    const witnesses = guard.roster?.witnesses.filter(({ node }) => node !== guard.name) ?? [];
    const witnessesNeeded = Math.ceil((guard.roster?.nodeCount ?? 1) / 2);
    const commitment = {
      id: guard.name,
      rosterId: "r/3",
      generation: guard.roster?.generation ?? 0,
      witnessesNeeded,
      leaseMs,
      stopMs: guardTiming.stopMs,
      kept: [],
    };
    const offer: Offer | undefined = guard.bond.send(
      witnesses.length >= witnessesNeeded ? { commitment, witnesses } : undefined,
      nowMs,
    );
    const record = {
      node: guard.name,
      run: guard.run,
      renewal: (before?.renewal ?? 0) + 1,
      port: 1,
      commitment: offer?.commitment,
      released: [],
      ledgerAgeMs: 60_000,
    };
    delayed(() => {
      if (stored.get(guard.name) !== before) return;
      stored.set(guard.name, { ...record, atMs: nowMs });
      // A guard waits for a response only until its next attempt.
      if (nowMs > sentAtMs || (accidents === "any" && rng.next() < 0.05)) return;
      guard.bond.acknowledged(offer, sentAtMs);
      guard.ackedAtMs = nowMs;
    });
  }

  function stepGuard(guard: (typeof guards)[number]): void {
    const { bond } = guard;
    const wasLapsed = bond.standing === "lapsed";
    bond.tick(nowMs);
    if (bond.standing === "lapsed" && !wasLapsed) result.lapses++;
    if (guard.hasApi && roster !== undefined && rng.next() < 0.5) guard.roster = roster;
    if (guard.hasApi && nowMs >= guard.dueAtMs) {
      guard.dueAtMs = nowMs + guardTiming.renewMs;
      renew(guard);
    }
    if (nowMs - guard.ackedAtMs < guardTiming.outageMs) return;
    for (const witness of bond.remainingWitnesses()) {
      const other = guards.find(({ name }) => name === witness.node)!;
      if (other.side !== guard.side) continue;
      if (other.run === witness.run) other.run = String(++runs);
      bond.runsEnded([witness]);
      if (bond.standing === "free") result.released++;
    }
  }

  function stepController(): void {
    const content = planRoster(roster, [...stored.values()], new Map(names.map((name) => [name, name])));
    if (content !== undefined) roster = { ...content, id: "r" };
    for (const [node, record] of stored) {
      const { commitment, verdict, atMs } = record;
      if (commitment === undefined || verdict !== undefined || nowMs - atMs < commitment.leaseMs + commitment.stopMs)
        continue;
      const atExpiry = hearings.get(record) ?? new Map(stored);
      hearings.set(record, atExpiry);
      if (
        !skipsWitnesses &&
        judgeTestimony({ node, commitment, roster, atExpiry, current: (name) => stored.get(name) }) !== "proven"
      )
        continue;
      stored.set(node, { ...record, verdict: { kind: "fenced" } });
      result.fenced++;
    }
    for (const { name, bond } of guards)
      if (stored.get(name)?.verdict !== undefined && bond.standing !== "lapsed")
        result.violation ??= `seed ${seed}: ${name} is fenced and ${bond.standing}`;
  }

  for (; nowMs < 600_000; nowMs += stepMs) {
    later.nowMs = nowMs;
    const victim = guards[rng.int(guards.length)]!;
    if (accidents === "outages" && rng.next() < 0.02) for (const guard of guards) guard.hasApi = nowMs % 1_000 === 0;
    if (accidents === "any" && rng.next() < 0.02) Object.assign(victim, { hasApi: false, side: rng.int(3) });
    if (accidents === "any" && rng.next() < 0.01)
      for (const guard of guards) Object.assign(guard, { hasApi: true, side: 0 });
    guards.forEach(stepGuard);
    while (later.runNext(nowMs));
    stepController();
  }
  return result;
}

const seeds = Array.from({ length: 200 }, (_, index) => index + 1);
const sum = (numbers: number[]) => numbers.reduce((total, each) => total + each, 0);

t.test("a node is fenced only while it has stopped its pods", async (t) => {
  const results = seeds.map((seed) => simulate(seed, { accidents: "any" }));
  t.same(
    results.flatMap(({ violation }) => violation ?? []),
    [],
  );
  t.ok(sum(results.map(({ fenced }) => fenced)) > 50, "nodes are fenced");
  t.ok(sum(results.map(({ released }) => released)) > 50, "and released");
});

t.test("outages of the control plane stop no pod", async (t) => {
  const results = seeds.map((seed) => simulate(seed, { accidents: "outages" }));
  t.equal(sum(results.map(({ lapses, fenced }) => lapses + fenced)), 0);
  t.ok(sum(results.map(({ released }) => released)) > 50);
});

t.test("without the witnesses, the wait alone proves nothing", async (t) => {
  t.ok(seeds.some((seed) => simulate(seed, { accidents: "any", skipsWitnesses: true }).violation !== undefined));
});
