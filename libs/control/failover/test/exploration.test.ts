// Every single accident, and every pair on three nodes at two distances. exploration.long.ts goes deeper.
import t from "tap";
import { GuardProtocol, type GuardRecord } from "../src/index.ts";
import { excessesOf } from "./exploration/exemptions.ts";
import { explore, replay } from "./exploration/explore.ts";

type Start = ConstructorParameters<typeof GuardProtocol>[0];

const pairs = { nodeCount: 3, depth: 2, gaps: [5, 15] };

t.test("no single accident needs an exemption", async (t) => {
  for (const nodeCount of [3, 4, 5]) {
    const { counts, violations } = explore({ nodeCount, depth: 1, gaps: [] });
    t.same([violations, Object.keys(counts).sort()], [[], ["moved", "sequences", "stopped"]], `${nodeCount} nodes`);
  }
  t.same(explore({ nodeCount: 2, depth: 1, gaps: [] }).violations, [], "2 nodes");
});

t.test("two accidents give no second writer, needless stop or lost pod", async (t) => {
  const { counts, violations } = explore(pairs);
  t.same(violations, []);
  t.same(excessesOf(counts, pairs.depth), []);
  t.ok(counts["moved"]! > 200, `${counts["moved"]} of ${counts["sequences"]} move a pod`);
});

class WaitsForTheApi extends GuardProtocol {
  #hasRead = false;
  override found(record: GuardRecord | undefined) {
    this.#hasRead = true;
    super.found(record);
  }
  override get duty() {
    return this.#hasRead ? super.duty : "none";
  }
}

class KillsAtItsStart extends GuardProtocol {
  override get duty() {
    return super.duty === "none" ? "none" : "kill";
  }
}

class ForgetsItsRun extends GuardProtocol {
  constructor(start: Start) {
    super({ ...start, memory: start.memory && { ...start.memory, run: start.newId() } });
  }
}

class HidesReleases extends GuardProtocol {
  override compose(facts: Parameters<GuardProtocol["compose"]>[0]) {
    return { ...super.compose(facts), released: [] };
  }
}

class WaitsForTheDisk extends GuardProtocol {
  override responded(...[call, response]: Parameters<GuardProtocol["responded"]>) {
    if (response.isDeferred !== true) super.responded(call, response);
  }
}

/** It counts from the first of the renewals that have failed. */
class KillsAfterOneSecond extends GuardProtocol {
  #nowMs = 0;
  #sentAtMs: number | undefined;
  override tick(nowMs: number) {
    this.#nowMs = nowMs;
    super.tick(nowMs - (this.#sentAtMs ?? nowMs) >= 1_000 ? Infinity : nowMs);
  }
  override compose(facts: Parameters<GuardProtocol["compose"]>[0]) {
    this.#sentAtMs ??= this.#nowMs;
    return super.compose(facts);
  }
  override acknowledged() {
    this.#sentAtMs = undefined;
    super.acknowledged();
  }
}

t.test("planted faults are found", async (t) => {
  for (const [protocolClass, expected] of [
    [WaitsForTheApi, /unplug 0, .* crash 0: n0 runs twice/],
    [KillsAtItsStart, /long-crash.* was stopped for nothing/],
    [ForgetsItsRun, /unplug 0, .* 1: n0 runs nowhere/],
    [HidesReleases, /runs twice/],
  ] as const)
    t.match(explore(pairs, { protocolClass, violationsMax: 1 }).violations[0], expected, protocolClass.name);
  for (const [protocolClass, expected] of [
    [WaitsForTheDisk, "+0s stall-all-disks: n0 was stopped for nothing"],
    [KillsAfterOneSecond, "+0s unplug 0: n0 was stopped for nothing"],
  ] as const)
    t.equal(explore({ ...pairs, depth: 1 }, { protocolClass }).violations[0], expected, protocolClass.name);
});

t.test("a witness that has forgotten a deferral in a reboot does not testify against it", async (t) => {
  class HidesItsBoot extends GuardProtocol {
    override compose(facts: Parameters<GuardProtocol["compose"]>[0]) {
      return { ...super.compose(facts), ledgerAgeMs: Number.MAX_SAFE_INTEGER };
    }
  }
  const sequence = [
    { afterSeconds: 0, kind: "stall-disk", nodes: [1] },
    { afterSeconds: 0, kind: "split", nodes: [0, 1] },
    { afterSeconds: 40, kind: "quick-reboot", nodes: [1] },
    { afterSeconds: 0, kind: "heal", nodes: [] },
    { afterSeconds: 0, kind: "unplug", nodes: [0] },
  ] as const;
  t.equal(replay(3, sequence).violation, undefined);
  t.match(replay(3, sequence, HidesItsBoot).violation, /n0 runs twice/);
});

t.test("a node sends its token to a witness that only its last, unstored commitment has excluded", async (t) => {
  const sequence = [
    { afterSeconds: 0, kind: "reboot", nodes: [0] },
    { afterSeconds: 17, kind: "filter-api", nodes: [1] },
    { afterSeconds: 5, kind: "split", nodes: [2, 3] },
  ] as const;
  t.same(replay(4, sequence), { outcomes: ["stopped", "moved"], violation: undefined });
});
