// Executes docs/guides/notifications.md on the install guide's cluster. Each failure must give one message and one that it
// is over, at a mail server and at Alertmanager. QUIET_MINUTES shortens the quiet hour.
import { existsSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import t, { type Test } from "tap";
import { publicGateway } from "@triarch/lab";
import { alertmanagerProgram } from "../addons/monitoring-chart.ts";
import { startProgram } from "../support/command.ts";
import { until } from "../support/until.ts";
import type { LabHost } from "./lab-host.ts";
import { Receivers, receiverUrls, withoutMailServer, type Mail } from "./receivers.ts";
import { applications, Shop } from "./shop.ts";
import { install, prepare, skip as withoutShop, type ShopSite } from "./shop-site.ts";
import { loadTraefik, needsTraefik } from "./traefik.ts";

const [timeout, patienceMs, pollMs] = [3 * 3_600_000, 600_000, 2_000];
const quietMs = Number(process.env["QUIET_MINUTES"] ?? 60) * 60_000;
const skip =
  withoutShop ||
  withoutMailServer ||
  (!existsSync(alertmanagerProgram) && "needs the Debian package prometheus-alertmanager") ||
  (await needsTraefik());
const boxes = ["direct", "alertmanager"] as const;

interface Site extends ShopSite {
  readonly receivers: Receivers;
  readonly heartbeats: () => number;
  /** How many mails of each box the earlier steps have accounted for. */
  readonly seen: Record<(typeof boxes)[number], number>;
}

async function unread(site: Site, box: (typeof boxes)[number]): Promise<Mail[]> {
  const mails = await site.receivers.mails(box);
  return mails.filter(({ subject }) => !subject.includes("test from")).slice(site.seen[box]);
}

async function awaitMails(site: Site, count: number): Promise<void> {
  for (const box of boxes)
    await until(`${count} at ${box}`, patienceMs, async () => (await unread(site, box))[count - 1], pollMs);
}

async function awaitHealthy(via: LabHost): Promise<void> {
  await until("no problem", patienceMs, () => via.triarch("status", "--check"), pollMs);
}

async function expectNone(t: Test, site: Site): Promise<void> {
  for (const box of boxes) {
    const mails = await unread(site, box);
    site.seen[box] += mails.length;
    t.same(mails, [], `no message at ${box}`);
  }
}

interface Failure {
  readonly via: LabHost;
  readonly text: RegExp;
  readonly cause: () => Promise<unknown>;
  readonly repair: () => Promise<unknown>;
  /** After the message, for the later symptoms. */
  readonly lastsMs?: number;
}

async function expectPair(t: Test, site: Site, { via, text, cause, repair, lastsMs = 20_000 }: Failure): Promise<void> {
  await cause();
  const causedAtMs = Date.now();
  await until("the problem", patienceMs, async () => (await via.status()).problems[0], pollMs);
  const knownAtMs = Date.now();
  await awaitMails(site, 1);
  await delay(lastsMs);
  await repair();
  await awaitHealthy(via);
  await awaitMails(site, 2);
  await delay(20_000);
  for (const box of boxes) {
    const mails = await unread(site, box);
    site.seen[box] += mails.length;
    const [first] = mails;
    t.comment("%s", `${box}, ${Math.round((first!.atMs - causedAtMs) / 1000)} s after the cause: ${first?.text}`);
    t.same(
      mails.map(({ subject }) => subject.includes("resolved")),
      [false, true],
      `${box}: ${mails.map(({ subject }) => subject).join(" | ")}`,
    );
    t.match(`${first?.subject} ${first?.text}`, text);
    t.ok(first!.atMs - knownAtMs < 60_000, "it arrived within a minute");
  }
}

async function setUp(t: Test, site: Site): Promise<void> {
  const { servers, installGuide, recipe, lab } = site;
  const [s1] = servers;
  await install(t, site);
  await loadTraefik(lab, servers);
  await installGuide.follow(s1, "ingress=traefik");
  for (const name of applications) await new Shop(s1).check(name);
  await awaitHealthy(s1);
  await recipe.reader.follow(s1, "config set notify", { values: receiverUrls });
  await recipe.reader.follow(s1, "notify test");
  await recipe.reader.follow(s1, "HEARTBEAT=", { values: { HEARTBEAT: `http://${publicGateway}:8090/ping` } });
  t.same(recipe.reader.unfollowed, [], "every block of the guide was followed");
  for (const box of boxes)
    await until(`the tests at ${box}`, patienceMs, async () => (await site.receivers.mails(box))[2], pollMs);
  await until("a heartbeat", patienceMs, async () => site.heartbeats() || undefined, pollMs);
}

async function loseSender(t: Test, site: Site): Promise<void> {
  const { sender } = JSON.parse(await site.servers[0].run("cat /var/lib/triarch/notifications.json")) as {
    sender: { name: string };
  };
  const { machine } = site.servers.find(({ name }) => name === sender.name)!;
  // Unplugged, it keeps running, and takes the silence of the others for a lost quorum.
  await expectPair(t, site, {
    via: site.servers.find(({ name }) => name !== sender.name)!,
    text: new RegExp(`${sender.name} is unreachable`),
    cause: () => machine.unplug(),
    repair: () => machine.plug(),
    lastsMs: 90_000,
  });
}

async function loseQuorum(t: Test, site: Site): Promise<void> {
  const [s1, ...others] = site.servers;
  let heartbeats = 0;
  await expectPair(t, site, {
    via: s1,
    text: /quorum is lost/,
    cause: async () => {
      await Promise.all(others.map(({ machine }) => machine.cutPower()));
      await delay(10_000);
      heartbeats = site.heartbeats();
    },
    repair: () => {
      t.equal(site.heartbeats(), heartbeats, "the heartbeat has stopped");
      return Promise.all(others.map(({ machine }) => machine.powerOn()));
    },
    lastsMs: 60_000,
  });
}

function killBucket(t: Test, site: Site): Promise<void> {
  const { router } = site.lab.lab;
  const rule = `INPUT -p tcp --dport ${new URL(site.endpoint).port} -j REJECT --reject-with tcp-reset`;
  return expectPair(t, site, {
    via: site.servers[0],
    text: /backup|s3:/,
    cause: () => router.run(`iptables -I ${rule}`).then(() => new Shop(site.servers[0]).kubectl("create", "cm", "new")),
    repair: () => router.run(`iptables -D ${rule}`),
    lastsMs: 60_000,
  });
}

async function fillVolume(t: Test, site: Site): Promise<void> {
  const shop = new Shop(site.servers[0]);
  const node = await shop.field("uploads", ".spec.nodeName");
  const volume = await shop.kubectl("get", "pvc", "uploads", "-o", "jsonpath={.spec.volumeName}");
  const FILE = `${await shop.kubectl("get", "pv", volume, "-o", "jsonpath={.spec.local.path}")}/large`;
  const holder = site.servers.find(({ name }) => name === node)!;
  // Without XFS quotas in the kernel, only the disk limits a volume, and its pod is then evicted.
  await expectPair(t, site, {
    via: site.servers[0],
    text: /shop\/uploads/,
    cause: () => holder.run('for i in 1 2 3 4 5 6; do cat /dev/zero >>"$FILE" || sleep 2; done', { FILE }),
    repair: () => holder.run('rm "$FILE"', { FILE }),
  });
}

function breakIngress(t: Test, site: Site): Promise<void> {
  const [s1] = site.servers;
  const replacePods = () => s1.kubectl("-n", "kube-system", "delete", "pods", "-l", "app.kubernetes.io/name=traefik");
  return expectPair(t, site, {
    via: s1,
    text: /traefik/i,
    cause: () => s1.triarch("config", "set", "traefik-arg", "no.such.flag=true").then(replacePods),
    repair: () => s1.triarch("config", "set", "traefik-arg", "").then(replacePods),
  });
}

async function plannedWork(t: Test, site: Site): Promise<void> {
  const [s1, s2] = site.servers;
  for (const host of site.servers) await host.install(await site.lab.packages.debOf("next"));
  await s1.triarch("upgrade");
  await awaitHealthy(s1);
  await s1.triarch("host", "maintenance", s2!.name, "on");
  await s2!.machine.cutPower();
  await delay(60_000);
  await s2!.machine.powerOn();
  await until("the end of maintenance", patienceMs, () => s1.triarch("host", "maintenance", s2!.name, "off"), pollMs);
  await awaitHealthy(s1);
  await s1.triarch("drill", "run", "leader-kill", "--hold", "40s", "--yes");
  await delay(90_000);
  await expectNone(t, site);
}

async function rest(t: Test, site: Site): Promise<void> {
  const before = site.heartbeats();
  await delay(quietMs);
  await expectNone(t, site);
  const perMinute = ((site.heartbeats() - before) * 60_000) / quietMs;
  t.ok(perMinute > 0.7 && perMinute < 1.3, `${perMinute} heartbeats a minute`);
}

const steps = {
  "three servers with addresses": setUp,
  "a lost machine": loseSender,
  "a lost quorum": loseQuorum,
  "a dead bucket": killBucket,
  "a full volume": fillVolume,
  "a dead ingress": breakIngress,
  "an upgrade, maintenance and a drill": plannedWork,
  "a quiet hour": rest,
};

t.setTimeout(timeout);
t.test("the operator is told", { timeout, skip }, async (t) => {
  const shop = await prepare(t, "notifications.md");
  const { lab } = shop.lab;
  const receivers = await Receivers.withMailServer(lab);
  await receivers.startAlertmanager();
  const script = `http.createServer((_, response) => response.end(console.log("ping"))).listen(8090, "${publicGateway}")`;
  const heartbeat = startProgram("env", [...lab.router.enter, process.execPath, "-e", script]);
  const heartbeats = () => heartbeat.output().match(/ping/g)?.length ?? 0;
  const site = { ...shop, receivers, heartbeats, seen: { direct: 0, alertmanager: 0 } };
  for (const [name, step] of Object.entries(steps)) await t.test(name, { timeout }, (t) => step(t, site));
});
