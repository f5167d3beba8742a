import { join } from "node:path";
import t, { type Test } from "tap";
import { readPlan } from "../src/plan-file.ts";
import { planScenario } from "../src/plan-scenario.ts";
import { zoneToLose } from "../src/zone-loss.ts";

const read = (t: Test, content: string | Buffer) => readPlan(join(t.testdir({ "plan.yaml": content }), "plan.yaml"));
const example = `name: checkout
steps:
  - { inject: partition, target: leader }
  - { wait: 10s }
  - { heal: true }
probes:
  - { name: shop, url: "https://shop.example/health", maxGap: 2s }
`;

t.test("a plan is read however it was saved", async (t) => {
  const windows = `\ufeff${example.replaceAll("\n", "\r\n")}`;
  for (const content of [example, windows, Buffer.from(windows, "utf16le")]) {
    const plan = await read(t, content);
    t.strictSame(plan.steps, [
      { kind: "inject", fault: "partition", target: "leader" },
      { kind: "wait", durationMs: 10_000 },
      { kind: "heal" },
    ]);
    t.has(plan.probes[0], { gapMsMax: 2_000, failuresMax: undefined, intervalMs: 200 });
    t.strictSame(planScenario(plan).needs, ["iptables"]);
  }
});

t.test("a mistake is named", async (t) => {
  const cases: [string, RegExp][] = [
    ["steps: [{ inject: kill }]", /steps\[0\]: inject and target go together/],
    ["steps: [{ inject: kill, target: leader, wait: 1s }]", /exactly one of/],
    ["steps: [{ inject: explode, target: leader }]", /inject/],
    ["steps: [{ inject: kill, target: 'node/a b' }]", /server\/NAME or node\/NAME/],
    ["steps: [{ inject: disk-full, target: scheduler }]", /the faults of scheduler are kill, stop/],
    ["steps: [{ inject: hang, target: leader }, { wait: 3m }, { wait: 2m }]", /steps\[2\] holds a fault/],
    ["steps: [{ wait: 6m }, { wait: 6m }]", /more than 10m/],
    ["steps: [{ wait: 10 }]", /must be a duration/],
    ["steps: []", /must have a step/],
    ["steps: [{ heal: true }]\nprobes: [{ name: a, url: 'file:///etc/passwd' }]", /http or https URL/],
    ["steps: [{ heal: true }]\nprobe: []", /probe/],
  ];
  for (const [body, message] of cases) await t.rejects(read(t, `name: a\n${body}\n`), message, body);
});

t.test("zone-loss takes the leader's zone, and never a majority", async (t) => {
  const servers = ["s1", "s2", "s3"].map((name) => ({ name, apiUrl: "https://127.0.0.1:1", etcdUrl: "", peerUrl: "" }));
  const hosts = (...zones: string[]) =>
    zones.map((zone, i) => ({ name: `s${i + 1}`, zone, isServer: true, isVoter: true }));
  t.equal(zoneToLose(hosts("a", "b", "c"), { servers, leader: servers[1]! }), "b");
  t.throws(() => zoneToLose(hosts("a", "b", "a"), { servers, leader: servers[1]! }), /zone a holds 2 of 3 voters/);
});
