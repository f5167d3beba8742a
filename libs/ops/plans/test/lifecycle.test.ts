// The rules of upgrades and healing that the simulator does not reach.
import t from "tap";
import {
  ConditionTimers,
  discardObstacle,
  hostsAwaited,
  parseMaintenanceRequest,
  parseUpgradeRequest,
  planHealing,
  planUpgrade,
  reviewUpgrade,
  zoneWithMajority,
  type ServerFacts,
  type UpgradeProgress,
} from "../src/index.ts";
import { compareVersions, isWithinSkew } from "../src/lifecycle/versions.ts";

function host(name: string, facts: Partial<ServerFacts> = {}): ServerFacts {
  return { name, id: name, role: "voter", isReady: true, version: "1.1.0", installedVersion: "1.2.0", ...facts };
}

const review = (...hosts: ServerFacts[]) => reviewUpgrade({ hosts, leader: "s1", inMaintenance: [] });

t.test("versions", async (t) => {
  const ordered = ["0.9.0", "0.10.0-rc.2", "0.10.0-rc.10", "0.10.0", "0.10.1", "1.0.0"];
  t.same(ordered.toReversed().sort(compareVersions), ordered);
  t.ok(isWithinSkew({ older: "0.9.3", newer: "1.0.0" }));
  t.notOk(isWithinSkew({ older: "0.9.3", newer: "1.1.0" }));
  t.notOk(isWithinSkew({ older: "1.1.0", newer: "1.3.0" }));
});

t.test("the review of an upgrade", async (t) => {
  const [agent, standby] = [host("a1", { role: "agent" }), host("s4", { role: "learner" })];
  t.same(review(agent, host("s1"), host("s2"), host("s3"), standby), {
    version: "1.2.0",
    hosts: ["s4", "s2", "s3", "s1", "a1"],
    obstacles: [],
    skipped: [],
    pausesApi: false,
  });
  const obstacles = (other: ServerFacts) => review(host("s1"), other).obstacles.map(({ code }) => code);
  t.same(obstacles(host("s2", { isReady: false })), ["notReady"]);
  t.same(obstacles(host("s2", { installedVersion: undefined })), ["notInstalled"]);
  for (const [code, version] of Object.entries({ downgrade: "99.0.0", skew: "1.0.0" })) {
    t.same(obstacles({ ...standby, version }), [code]);
    t.same(obstacles({ ...agent, version }), [], "an agent's report does not decide for the servers");
    t.match(review(host("s1"), { ...agent, version }), { hosts: ["s1"], skipped: [{ host: "a1", code }] });
  }
  t.match(review(host("s1"), { ...agent, isReady: false }), { skipped: [{ host: "a1" }], pausesApi: true });
});

t.test("a voter that fails after another has got the turn is named as the cause", async (t) => {
  const request = { id: "a", version: "1.2.0", hosts: ["s1", "s2", "s3"], timeoutMs: 100 };
  const plan = (progress: UpgradeProgress, isReady: boolean, waitedMs: number) => {
    const hosts = [host("s1"), host("s2"), host("s3", { isReady })];
    return planUpgrade({ request, progress, hosts, leader: "s2", mayTakeTurn: true, waitedMs });
  };
  const turn = { id: "a", version: "1.2.0", phase: "Progressing", message: "restarting s1", turn: "s1" } as const;
  const waiting = plan(turn, false, 0);
  t.same(waiting, { ...turn, host: "s3", message: "waiting for s3 to be ready" });
  t.match(plan(waiting, false, 101), { phase: "Failed", message: "s3 is not ready" });
  t.same(plan(waiting, true, 101), turn, "the time of the restart begins again");
  t.match(plan(turn, true, 101), { phase: "Failed", message: "s1 did not return" });
});

t.test("an agent holds up neither a forced upgrade nor a forced rotation", async (t) => {
  const hosts = [host("a1", { role: "agent" }), host("a2", { role: "agent" })];
  const plan = (progress: UpgradeProgress, force: boolean, waitedMs: number) => {
    const request = { id: "a", version: "1.2.0", hosts: ["a1", "a2"], timeoutMs: 300_000, force };
    return planUpgrade({ request, progress, hosts, leader: "s1", mayTakeTurn: true, waitedMs });
  };
  const turn = { id: "a", version: "1.2.0", phase: "Progressing", message: "", turn: "a1" } as const;
  t.match(plan(turn, false, 300_001), { phase: "Failed", remedy: "--force" });
  t.equal(plan(turn, true, 1_000).turn, "a1");
  const second = plan(plan(turn, true, 30_001), true, 0);
  t.equal(second.turn, "a2", "a1 still reports the old version, and gets no second turn");
  t.equal(plan(plan(second, true, 30_001), true, 0).phase, "Complete");

  const behind = { serversBehind: ["s2"], agentsBehind: [{ name: "a1", isOff: false }] };
  const awaited = (force: boolean, phaseAgeMs: number) =>
    hostsAwaited({ ...behind, phaseAgeMs, request: { id: "a", keys: ["ca"], force } }).map(({ name }) => name);
  t.same([awaited(false, 1e9), awaited(true, 0), awaited(true, 10_000)], [["s2", "a1"], ["s2", "a1"], ["s2"]]);
});

t.test("malformed requests are ignored", async (t) => {
  t.equal(parseUpgradeRequest({ id: "a", version: "latest", hosts: [], timeoutMs: 1 }), undefined);
  t.equal(parseUpgradeRequest(null), undefined);
  const valid = { name: "s1", id: "a" };
  t.same(parseMaintenanceRequest({ hosts: [{ name: "../secrets", id: "a" }, null, valid, valid] }), { hosts: [valid] });
});

t.test("a dead voter is replaced from the zone with the fewest voters, unless healing is off", async (t) => {
  const standby = (name: string, zone: string) => host(name, { role: "learner", isStandby: true, zone });
  const voters = [host("s1", { zone: "a" }), host("s2", { zone: "b" }), host("s3", { isReady: false })];
  const servers = [...voters, standby("s4", "a"), standby("s5", "c")];
  const view = { progress: undefined, servers, leader: "s1", down: ["s3"], excused: [], mayTakeTurn: true };
  const action = (replaceAfterMs: number) => planHealing({ ...view, replaceAfterMs }, new Map([["s3", 100]])).action;
  t.match(action(100), { kind: "replace", voter: { name: "s3" }, standby: { name: "s5" } });
  t.equal(action(101), undefined);
  t.equal(action(0), undefined);
});

t.test("a condition's age starts again after a break, or a gap in the observations", async (t) => {
  const timers = new ConditionTimers();
  const ageAt = (nowMs: number, conditions = ["down"]) => timers.observe(conditions, nowMs).get("down");
  t.same([ageAt(0), ageAt(5_000), ageAt(6_000, []), ageAt(7_000), ageAt(9_000)], [0, 5_000, undefined, 0, 2_000]);
  t.equal(ageAt(3_600_000), 0);
});

t.test("the zone whose loss ends the quorum", async (t) => {
  const zoneOf = (...zones: string[]) => zoneWithMajority(zones.map((zone) => ({ name: "", zone })));
  t.same([zoneOf("a", "b", "a"), zoneOf("a", "a", "b", "c")], ["a", "a"]);
  t.same([zoneOf("a", "b", "c"), zoneOf("", "", ""), zoneOf("a")], [undefined, undefined, undefined]);
});

t.test("a drill deletes a store only beside a ready quorum", async (t) => {
  const servers = [host("s1"), host("s2"), host("s3")];
  const view = { id: "s1", servers, turnHolder: undefined };
  t.equal(discardObstacle(view), undefined);
  t.equal(discardObstacle({ ...view, turnHolder: "drill" }), undefined);
  t.match(discardObstacle({ ...view, servers: servers.slice(0, 2) }), "two other voters");
  t.match(discardObstacle({ ...view, servers: servers.with(2, host("s3", { isReady: false })) }), "not ready: s3");
  t.match(discardObstacle({ ...view, turnHolder: "maintenance" }), "maintenance");
});
