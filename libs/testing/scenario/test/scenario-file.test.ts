import t from "tap";
import {
  firstDatabaseSeed,
  firstWriterSeed,
  formatScenario,
  generateScenario,
  parseScenarioFile,
  partsNeedingLab,
  variedForLab,
} from "../src/index.ts";
import { firstOpenSeed } from "../src/generate.ts";
import { conflict, databaseKinds, laterKinds, nodeKinds, stepKinds } from "../src/steps/kinds.ts";

const scenarios = Array.from({ length: 6_000 }, (_, seed) => generateScenario(seed, 5));

t.test("a seed gives the same scenario, also from its file and with more rounds", async (t) => {
  for (const [seed, scenario] of scenarios.slice(0, 100).entries()) {
    t.strictSame(parseScenarioFile(formatScenario(scenario)), scenario);
    t.strictSame(generateScenario(seed, 8).rounds.slice(0, 5), scenario.rounds);
  }
});

t.test("only the later seeds have writers and the steps that strike their nodes", async (t) => {
  const later = Array.from({ length: 100 }, (_, index) => generateScenario(firstWriterSeed + index, 3));
  const kindsIn = (all: typeof later) => new Set(all.flatMap(({ rounds }) => rounds.flat().map(({ kind }) => kind)));
  t.strictSame(later.map(formatScenario).map(parseScenarioFile), later);
  t.ok(later.every(({ topology, writers }) => topology.failover && writers.length > 0));
  t.equal([...kindsIn(later)].filter((kind) => nodeKinds.has(kind)).length, nodeKinds.size);
  t.ok(scenarios.every(({ writers }) => writers.length === 0));
  t.notOk([...kindsIn(scenarios)].some((kind) => nodeKinds.has(kind)));
});

t.test("the seeds with databases mix their steps with accidents, restores and upgrades", async (t) => {
  const later = Array.from({ length: 300 }, (_, index) => generateScenario(firstDatabaseSeed + index, 3));
  t.strictSame(later.map(formatScenario).map(parseScenarioFile), later);
  const rounds = later.flatMap(({ rounds }) => rounds.map((steps) => steps.map(({ kind }) => kind)));
  for (const kind of databaseKinds.keys()) t.ok(rounds.flat().includes(kind), kind);
  for (const pair of [
    ["move", "restore"],
    ["move", "power-cut"],
    ["move", "promote"],
    ["promote", "upgrade"],
  ])
    t.ok(
      rounds.some((kinds) => pair.every((kind) => kinds.includes(kind))),
      pair.join(" beside "),
    );
  t.same(generateScenario(firstDatabaseSeed - 1, 3).databases, []);
});

t.test("the later steps stay out of the seeds that find planted faults", async (t) => {
  const laterKindsFrom = (first: number) => {
    const steps = Array.from({ length: 200 }, (_, index) => generateScenario(first + index, 3).rounds).flat(2);
    return [...laterKinds.keys()].filter((name) => steps.some(({ kind }) => kind === name));
  };
  t.same(laterKindsFrom(firstOpenSeed), [...laterKinds.keys()]);
  t.same([laterKindsFrom(firstOpenSeed - 200), laterKindsFrom(firstWriterSeed)], [[], []]);
});

t.test("the lab adds its machines and steps to a seed's scenario", async (t) => {
  const varied = scenarios.slice(0, 100).map(variedForLab);
  t.strictSame(varied.map(formatScenario).map(parseScenarioFile), varied);
  t.same(scenarios.flatMap(partsNeedingLab), []);
  t.equal(
    [...new Set(varied.flatMap(partsNeedingLab))].sort().join(" "),
    "firewall-reload firewall=firewalld firewall=ufw lost-address network=routed network=vpn reboot restart-service runtime=containerd runtime=docker",
  );
});

t.test("most seeds have the slow pace, and some the real one", async (t) => {
  const share = scenarios.filter(({ topology }) => topology.pace === "real").length / scenarios.length;
  t.ok(share > 0.1 && share < 0.2, `${share} of them have the real one`);
});

t.test("any two kinds of steps overlap in some seed, unless they conflict", async (t) => {
  const rounds = scenarios.flatMap(({ rounds }) => rounds);
  const met = new Set(
    rounds.flatMap((steps) => steps.flatMap((a) => steps.map((b) => a !== b && `${a.kind} ${b.kind}`))),
  );
  const names = [...stepKinds.keys()];
  for (const name of names)
    t.same(
      names.filter((other) => met.has(`${name} ${other}`) === conflict(name, other)),
      [],
      name,
    );
});

t.test("a file may have comments, CRLF and omitted parameters", async (t) => {
  const scenario = parseScenarioFile("# why\r\ncluster\tstandby=true \r\n\r\nkill seconds=45&revoke # both\r\n");
  t.equal(
    formatScenario(scenario),
    "cluster version=current standby=true workers=false backups=default failover=false pace=real network=subnet firewall=none runtime=hollow\n" +
      "kill host=leader seconds=45 after=0 & revoke used=false after=0 interrupt=0\n",
  );
});

t.test("an error names the line and the remedy", async (t) => {
  t.throws(() => parseScenarioFile(""), /begin with a line "cluster"/);
  t.throws(() => parseScenarioFile("cluster\n\nexplode"), /line 3: "explode" is no step; use hang,/);
  t.throws(() => parseScenarioFile("cluster\nkill constructor=1"), /line 2: .* use host, seconds, after/);
  t.throws(() => parseScenarioFile("cluster\nkill seconds=6"), /use 5, 15, 45/);
  t.throws(() => parseScenarioFile("cluster\nkill & hang"), /hang cannot overlap kill/);
});
