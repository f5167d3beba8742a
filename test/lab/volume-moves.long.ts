// Executes docs/guides/volume-moves.md on the install guide's cluster, under load. Each count of writes is taken just before
// a step, so it is later than the standby, and only the final copy can have it.
import t, { type Test } from "tap";
import { copyReportOf, holdingOf, type Node, type PersistentVolume } from "@triarch/apimachinery";
import { Runbook } from "../recovery/procedures.ts";
import { until } from "../support/until.ts";
import type { LabHost } from "./lab-host.ts";
import { applications, Shop } from "./shop.ts";
import { addServer, confirmed, HOST_FLAGS, install, prepare, skip, type ShopSite } from "./shop-site.ts";

const [timeout, patienceMs, pollMs] = [3_600_000, 420_000, 3_000];

function other({ servers }: ShopSite, name: string): LabHost {
  return servers.find((server) => server.name !== name)!;
}

/** Waits until each volume has a standby on a ready node that is later than this call. */
async function awaitStandbys(via: LabHost): Promise<void> {
  const sinceMs = Date.now();
  const list = async <T>(kind: string) =>
    (JSON.parse(await via.kubectl("get", kind, "-o", "json")) as { items: T[] }).items;
  const areCurrent = async () => {
    const [volumes, nodes] = [await list<PersistentVolume>("pv"), await list<Node>("nodes")];
    const nodeOf = (volume: PersistentVolume) =>
      nodes.find(({ metadata }) => metadata?.name === holdingOf(volume)?.standby);
    return volumes.every((volume) => (copyReportOf(nodeOf(volume), volume)?.atMs ?? 0) > sinceMs) || undefined;
  };
  await until("current standbys", patienceMs, areCurrent, pollMs);
}

/** The applications must pass their checks afterwards, with every write, and not on `left`. */
async function withoutLoss(t: Test, via: LabHost, left: string, step: () => Promise<unknown>): Promise<void> {
  const shop = new Shop(via);
  const counts = await Promise.all(applications.map((name) => shop.check(name)));
  await step();
  for (const [index, name] of applications.entries()) {
    t.ok((await shop.check(name)) >= counts[index]!, `${name} has every write`);
    t.not(await shop.field(name, ".spec.nodeName"), left);
  }
}

async function check(t: Test, { servers: [s1], recipe: { reader } }: ShopSite): Promise<void> {
  for (const name of applications) await new Shop(s1).check(name);
  await awaitStandbys(s1);
  t.match(await reader.follow(s1, "volume list"), /data-db-0 +s\d .* s\d/);
  await reader.follow(s1, "config set");
}

async function rebootAll(t: Test, site: ShopSite): Promise<void> {
  for (const [index, { name, machine }] of site.servers.entries()) {
    const via = other(site, name);
    // As kured does, the second one cuts the power as soon as the drain has returned.
    const leave = () =>
      index === 1
        ? via.kubectl("drain", name, "--ignore-daemonsets", "--delete-emptydir-data")
        : via.triarch("host", "maintenance", name, "on");
    await withoutLoss(t, via, name, () => leave().then(() => machine.cutPower()));
    await machine.powerOn();
    await until(
      `${name} to return`,
      patienceMs,
      async () => (await via.status()).failuresTolerated || undefined,
      pollMs,
    );
    await (index === 1 ? via.kubectl("uncordon", name) : via.triarch("host", "maintenance", name, "off"));
    await via.kubectl("wait", "--for=condition=Ready", `node/${name}`, "--timeout=300s");
  }
}

async function move(t: Test, site: ShopSite): Promise<void> {
  const [s1] = site.servers;
  const NODE = other(site, await new Shop(s1).field("db", ".spec.nodeName")).name;
  await withoutLoss(t, s1, "", () => site.recipe.reader.follow(s1, "volume move", { values: { NODE } }));
  t.equal(await new Shop(s1).field("db", ".spec.nodeName"), NODE);
}

async function lose(t: Test, site: ShopSite): Promise<void> {
  const { reader } = site.recipe;
  const NODE = await new Shop(site.servers[0]).field("db", ".spec.nodeName");
  const [via, { machine }] = [other(site, NODE), site.servers.find(({ name }) => name === NODE)!];
  const shop = new Shop(via);
  const copiedCount = await shop.check("db");
  await awaitStandbys(via);
  await shop.sql("create table late ()");
  await machine.cutPower();
  await until("the statement", patienceMs, () => reader.follow(via, "confirm-off", { values: { NODE } }), pollMs);
  await until(
    "the advice",
    patienceMs,
    async () => (await via.status()).problems.find((line) => line.includes(`promote --from ${NODE}`)),
    pollMs,
  );
  await reader.follow(via, "volume promote", { values: { NODE }, ...confirmed });
  t.ok((await shop.check("db")) >= copiedCount, "the database passes its checks, with the writes that the standby had");
  await machine.powerOn();
  await until(
    "the files aside",
    patienceMs,
    async () => (await via.triarch("volume", "list", "shop/data-db-0")).match(/aside/) ?? undefined,
    pollMs,
  );
  await reader.follow(via, "--set-aside", confirmed);
  await shop.startDatabase("later");
  t.equal(await shop.sql("select count(*) from late", "later"), "0", "the returned machine has kept the later writes");
  await shop.kubectl("delete", "pod/later", "pvc/later");
  await reader.follow(via, "promote-within");
  t.same(reader.unfollowed, [], "every block of the guide was followed");
}

async function replace(t: Test, site: ShopSite): Promise<void> {
  const name = await new Shop(site.servers[0]).field("db", ".spec.nodeName");
  const [via, added] = [other(site, name), await addServer(site, "n", 4)];
  await withoutLoss(t, via, name, async () => {
    await via.triarch("host", "maintenance", name, "on");
    await via.triarch("member", "remove", name);
    await site.servers.find((server) => server.name === name)!.machine.cutPower();
  });
  await new Runbook().joinServers(via, [added], HOST_FLAGS);
  await awaitStandbys(via);
}

const steps = {
  "three servers": install,
  "each volume has a standby": check,
  "each machine is drained and rebooted": rebootAll,
  "a claim moves": move,
  "a machine is lost, and returns": lose,
  "a machine is replaced": replace,
};

t.setTimeout(timeout);
t.test("volumes follow their pods", { timeout, skip }, async (t) => {
  const site = await prepare(t, "volume-moves.md");
  for (const [name, step] of Object.entries(steps))
    if (t.passing()) await t.test(name, { timeout }, (t) => step(t, site));
});
