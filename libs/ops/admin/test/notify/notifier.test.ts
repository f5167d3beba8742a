import * as fc from "fast-check";
import t from "tap";
import type { ReportedProblem } from "../../src/notify/sightings.ts";
import { names, Servers } from "./servers.ts";

const bucket: ReportedProblem = {
  code: "backupFailed",
  subject: "backups",
  message: "the upload failed",
  remedy: "check the bucket",
  runbook: "docs/guides/troubleshooting.md#backups-fail",
};
const fullVolume = (name: string): ReportedProblem => ({
  code: "volumeFillsDisk",
  subject: `claim/shop/${name}`,
  message: `${name} is full`,
});
const pair = (key: string) => [`firing ${key}`, `resolved ${key}`];
const heartbeats = ({ sent }: Servers) => sent.filter(({ to }) => to === "heartbeat").length;

t.test("a quiet hour has only heartbeats", async (t) => {
  const servers = await Servers.started();
  const before = heartbeats(servers);
  await servers.pass(3_600);
  t.same(servers.kinds, []);
  t.equal(heartbeats(servers) - before, 60);
});

t.test("a message has the cluster, the problem, its start and its remedy", async (t) => {
  const servers = await Servers.started();
  servers.problems = [bucket];
  await servers.pass(30);
  const before = heartbeats(servers);
  await servers.pass(300);
  t.equal(heartbeats(servers), before, "the heartbeat has stopped");
  servers.problems = [];
  await servers.pass(60);
  t.same(
    servers.messages.map(({ title, text }) => `${title}\n${text}`),
    [
      `[triarch abc123] the upload failed
Problem: the upload failed
Since: 2027-01-15 08:01:00 UTC
Remedy: check the bucket
See: docs/guides/troubleshooting.md#backups-fail

Cluster abc123, as seen from s1`,
      `[triarch abc123] resolved: the upload failed
Over: the upload failed
From 2027-01-15 08:01:00 UTC for 5m25s

Cluster abc123, as seen from s1`,
    ],
  );
  t.equal(servers.sent.filter(({ to, kind }) => to === "alertmanager" && kind === "firing").length, 6, "refreshes");
  t.ok(heartbeats(servers) > before, "and has resumed");
});

for (const name of names) {
  for (const loss of ["stopped", "unplugged"]) {
    t.test(`${name} is ${loss}, and returns`, async (t) => {
      const servers = await Servers.started();
      const plug = loss === "unplugged" ? servers.unplug(name) : void servers.stop(name);
      await servers.pass(40);
      t.same(servers.kinds, [`firing machine/${name}`]);
      servers.problems = [{ code: "nodeNotReady", subject: `machine/${name}`, message: "a later symptom" }];
      await servers.pass(300);
      plug?.();
      servers.start(name);
      servers.problems = [];
      await servers.pass(300);
      t.same(servers.kinds, pair(`machine/${name}`));
    });
  }

  t.test(`only ${name} survives`, async (t) => {
    const servers = await Servers.started();
    const others = names.filter((other) => other !== name);
    servers.stop(...others);
    await servers.pass(40);
    t.same(servers.kinds, ["firing quorum"]);
    servers.start(...others);
    servers.problems = [bucket];
    await servers.pass(40);
    servers.problems = [];
    await servers.pass(300);
    t.same(servers.kinds, pair("quorum"), "what fails just afterwards belongs to it");
  });
}

t.test("the return of the quorum is told while one server stays lost", async (t) => {
  const servers = await Servers.started();
  servers.stop("s2", "s3");
  await servers.pass(60);
  servers.start("s2");
  await servers.pass(300);
  t.same(servers.kinds, ["firing quorum", "update quorum"]);
  t.match(servers.messages[1]?.text, /Problem: s3 is unreachable[^]*Over: quorum is lost/);
});

t.test("a failed switch, behind which no receiver was reachable, is told once afterwards", async (t) => {
  const servers = await Servers.started();
  const plugs = names.map((name) => servers.unplug(name));
  await servers.pass(300);
  for (const plug of plugs) plug();
  await servers.pass(300);
  t.same(servers.kinds, pair("quorum"));
});

t.test("nothing is over while the cluster cannot be read", async (t) => {
  const servers = await Servers.started();
  servers.problems = [bucket];
  await servers.pass(60);
  servers.stop("s2", "s3");
  await servers.pass(600);
  t.same(servers.kinds, ["firing backups", "firing quorum"]);
});

t.test("a successor repeats nothing, and a restart of all servers forgets nothing", async (t) => {
  const servers = await Servers.started();
  servers.problems = [bucket];
  await servers.pass(60);
  servers.expected = ["machine/s1"];
  servers.stop("s1");
  await servers.pass(120);
  servers.stop(...names);
  servers.start(...names);
  await servers.pass(120);
  t.same(servers.kinds, ["firing backups"]);
  servers.problems = [];
  await servers.pass(60);
  t.same(servers.kinds, pair("backups"));
});

t.test("a receiver that is down gets its messages later, in order", async (t) => {
  const servers = await Servers.started();
  servers.webhook = "down";
  servers.problems = [bucket];
  await servers.pass(120);
  servers.problems = [];
  await servers.pass(3_600);
  t.match(await servers.ask({ call: "failures" }), [{ receivers: [{ receiver: "webhook at hook.test" }] }]);
  servers.webhook = "up";
  await servers.pass(60);
  t.same(servers.kinds, pair("backups"));
});

t.test("a receiver that hangs delays no other", async (t) => {
  const servers = await Servers.started();
  servers.webhook = "hanging";
  servers.problems = [bucket];
  await servers.pass(30);
  t.match(servers.sent.at(-1), { to: "alertmanager", key: "backups" });
});

t.test("another server sends if the sender has no route to the receiver", async (t) => {
  const servers = await Servers.started();
  servers.withoutUplink.add("s1");
  servers.problems = [bucket];
  await servers.pass(45);
  t.same(servers.kinds, ["firing backups"]);
});

t.test("another server checks if the sender cannot, and the last one reports that", async (t) => {
  const servers = await Servers.started();
  servers.withoutStatus.add("s1");
  servers.problems = [bucket];
  await servers.pass(45);
  t.match(servers.messages, [{ key: "backups", text: /as seen from s2/ }]);
  servers.stop("s2", "s3");
  await servers.pass(60);
  t.match(servers.messages[1]?.text, "s1 cannot check the cluster: EIO");
});

for (const [onSeconds, offSeconds] of [
  [10, 10],
  [60, 60],
  [120, 300],
] as const) {
  t.test(`a problem that is there for ${onSeconds} s and gone for ${offSeconds} s, for three hours`, async (t) => {
    const servers = await Servers.started();
    while (servers.nowMs < 3 * 3_600_000) {
      servers.problems = [bucket];
      await servers.pass(onSeconds);
      servers.problems = [];
      await servers.pass(offSeconds);
    }
    await servers.pass(1_900);
    t.ok(servers.kinds.length <= 6, `${servers.kinds.length} messages`);
    t.same(servers.kinds.slice(-2), pair("backups"));
  });
}

t.test("a thousand failures, a few seconds apart", async (t) => {
  const servers = await Servers.started();
  for (let count = 0; count < 1_000; count += 5) {
    servers.problems = Array.from({ length: count }, (_, i) => fullVolume(`data-${i}`));
    await servers.pass(10);
  }
  t.ok(servers.kinds.length <= 15, `${servers.kinds.length} messages`);
  t.ok(servers.messages.every(({ text }) => Buffer.byteLength(text) < 4_096));
  servers.stop("s2", "s3");
  await servers.pass(40);
  t.equal(servers.kinds.at(-1), "firing quorum", "a lost quorum is not held back");
});

t.test("planned work is told only if it overruns", async (t) => {
  const servers = await Servers.started();
  await servers.ask({ call: "expect", durationMs: 280_000 });
  servers.stop("s1", "s2");
  await servers.pass(120);
  servers.start(...names);
  await servers.ask({ call: "expect", durationMs: 0 });
  await servers.pass(120);
  t.same(servers.kinds, [], "a drill");

  servers.expected = ["machine/s3"];
  servers.stop("s3");
  await servers.pass(590);
  t.same(servers.kinds, [], "a reboot");
  await servers.pass(30);
  t.same(servers.kinds, ["firing machine/s3"]);

  servers.problems = [{ code: "maintenance", subject: "machine/a1", message: "a1 is in maintenance" }];
  await servers.pass(3_500);
  t.equal(servers.kinds.length, 1, "maintenance");
  await servers.pass(200);
  t.equal(servers.kinds.at(-1), "firing machine/a1");
});

t.test("a new symptom of a failure that lasts is told once", async (t) => {
  const servers = await Servers.started();
  servers.problems = [bucket];
  await servers.pass(60);
  servers.problems = [bucket, { code: "backupStale", subject: "backups", message: "no snapshot for a day" }];
  await servers.pass(7_200);
  t.same(servers.kinds, ["firing backups", "update backups"]);
  t.match(servers.messages[1]?.text, "no snapshot for a day");
});

t.test("after any accidents, what was told is over, and a new problem is told once", async (t) => {
  const server = fc.constantFrom(...names);
  const action = fc.constantFrom("stop", "start", "unplug", "isolate", "heal", "problem", "receiver");
  const steps = fc.array(fc.tuple(action, server, fc.constantFrom(5, 20, 90)), { maxLength: 12 });
  const property = fc.property(steps, async (accidents) => {
    const servers = await Servers.started();
    const heal = () => [servers.isolated, servers.withoutUplink].forEach((set) => set.clear());
    for (const [kind, name, seconds] of accidents) {
      if (kind === "stop" || kind === "start" || kind === "unplug") servers[kind](name);
      else if (kind === "isolate") servers.isolated.add(name);
      else if (kind === "heal") heal();
      else if (kind === "problem") servers.problems = servers.problems.length > 0 ? [] : [fullVolume(name)];
      else servers.webhook = servers.webhook === "up" ? "down" : "up";
      await servers.pass(seconds);
    }
    heal();
    servers.start(...names);
    [servers.problems, servers.webhook] = [[], "up"];
    await servers.pass(2_000);
    const incidents = [...Map.groupBy(servers.messages, ({ incidentId }) => incidentId).values()];
    const told = servers.kinds.length;
    servers.problems = [bucket];
    await servers.pass(40);
    return (
      incidents.every((messages) => messages[0]?.kind === "firing" && messages.at(-1)?.kind === "resolved") &&
      servers.kinds.slice(told).join() === "firing backups"
    );
  });
  await t.resolves(fc.assert(property, { seed: 1, numRuns: 25 }));
});
