// Executes docs/guides/volume-backups.md on the install guide's cluster, under load. Then all machines are destroyed, and
// the runbook's rebuild brings the files back with the commands that install.long.ts runs for a cluster without any.
import { existsSync } from "node:fs";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { shellBlocks } from "../docs/shell-blocks.ts";
import { Runbook } from "../recovery/procedures.ts";
import { credentials } from "../recovery/seaweed.ts";
import { top } from "../support/cluster.ts";
import { until } from "../support/until.ts";
import { poolTrials } from "./host-damage.ts";
import { dataDir } from "./lab-host.ts";
import { applications, claims, digestScript, Shop, startsOn } from "./shop.ts";
import { addServers, confirmed, HOST_FLAGS, install, prepare, skip, type ShopSite } from "./shop-site.ts";

const [timeout, patienceMs, pollMs] = [3_600_000, 420_000, 3_000];

interface Site extends ShopSite {
  /** What the test notes before the loss: the repository of each application, and the writes that its copy must have. */
  readonly saved: Map<string, { readonly repository: string; readonly writeCount: number }>;
  /** `NAME DIGEST` of each volume in the bucket. */
  readonly digests: string[];
}

async function checkProbes(t: Test, shop: Shop): Promise<void> {
  const events = await shop.kubectl("get", "events");
  t.notMatch(events, /liveness/i, "no liveness probe has failed");
  t.notMatch(events, /BackOff/, "no container counts as crashed");
}

async function save(t: Test, { servers: [s1], recipe: { reader } }: Site): Promise<void> {
  const shop = new Shop(s1);
  for (const name of applications) await shop.check(name);
  await shop.sql("create table if not exists orders as select generate_series(1, 1000) as id");
  for (let round = 0; round < 3; round++) {
    const output = await reader.follow(s1, "backup --all");
    t.equal(output.match(/: point of .* the backups have/g)?.length, 3, "each claim has a saved point", { output });
  }
  await reader.follow(s1, "annotate");
  await checkProbes(t, shop);
}

async function recoverFile(t: Test, { servers: [s1], recipe: { reader } }: Site): Promise<void> {
  const shop = new Shop(s1);
  const FILE = await shop.exec("uploads", "ls -tr photos/* | sed -n 1p");
  const TIME = new Date().toISOString();
  await shop.exec("uploads", `rm ${FILE}`);
  await reader.follow(s1, "FILE=", { values: { FILE, TIME }, ...confirmed });
  t.equal(`photos/${await shop.exec("uploads", `sha256sum <${FILE} | cut -c1-64`)}`, FILE, "the file is back");
  for (const name of applications)
    t.equal(await shop.field(name, ".status.containerStatuses[0].restartCount"), "0", `${name} has never restarted`);
}

async function recoverTable(t: Test, { servers: [s1], recipe: { reader } }: Site): Promise<void> {
  const shop = new Shop(s1);
  const tables = () => shop.sql("select tablename from pg_tables where tablename in ('orders', 'later') order by 1");
  const values = { TIME: new Date().toISOString() };
  await shop.sql("drop table orders; create table later ()");
  const writeCount = await shop.check("db");
  await reader.follow(s1, "TIME=", { section: "Get back a whole volume", values, ...confirmed });
  t.equal(await tables(), "orders", "in place, the table is back and the later writes are gone");
  t.ok(await shop.check("db"), "the database passes its checks");
  await reader.follow(s1, "--undo", confirmed);
  t.equal(await tables(), "later", "the undo brings them back");
  t.ok((await shop.check("db")) >= writeCount, "with every row");

  await reader.follow(s1, "--to-claim", { values });
  await shop.startDatabase("rescue");
  t.equal(await shop.sql("select count(*) from orders", "rescue"), "1000", "the new claim has the table");
  await reader.follow(s1, "pg_dump");
  t.equal(await tables(), "later\norders", "the database has both");
}

async function putFiles(t: Test, { servers: [s1], recipe: { reader } }: Site): Promise<void> {
  const shop = new Shop(s1);
  const former = await shop.exec("uploads", "ls photos/* | sed -n 1p");
  await s1.run(`mkdir -p /mnt/backup/uploads/photos; cd /mnt/backup/uploads/photos
    for _ in {1..200}; do head -c 50000 /dev/urandom >new; mv new "$(sha256sum <new | cut -c1-64)"; done
    chown -R 26:26 ..`);
  await reader.follow(s1, "--from-dir", confirmed);
  t.ok((await shop.check("uploads")) >= 200, "the volume has the files");
  t.notMatch(await shop.exec("uploads", "ls photos/*"), former, "in place of its own");
  t.same(reader.unfollowed, [], "every block of the guide was followed");
  t.equal(await shop.field("notes", ".status.containerStatuses[0].restartCount"), "0", "the third pod never restarted");
  await checkProbes(t, shop);
}

async function reboot(t: Test, { servers }: Site): Promise<void> {
  const node = await new Shop(servers[0]).field("db", ".spec.nodeName");
  const shop = new Shop(servers.find(({ name }) => name !== node)!);
  const writeCount = await shop.check("db");
  await servers.find(({ name }) => name === node)!.machine.reboot();
  t.ok((await shop.check("db")) >= writeCount, "the database has every row");
}

async function loseAllMachines(t: Test, { servers, saved, endpoint }: Site): Promise<void> {
  const [s1] = servers;
  const shop = new Shop(s1);
  const { clusterId } = await s1.status();
  for (const name of applications) {
    const volume = await shop.kubectl("get", "pvc", claims[name], "-o", "jsonpath={.spec.volumeName}");
    saved.set(name, { repository: `${clusterId}/shop/${claims[name]}/${volume}`, writeCount: await shop.check(name) });
  }
  const output = await s1.triarch("volume", "backup", "--all");
  t.equal(output.match(/: point of .* the backups have/g)?.length, 3, "each claim has a saved point", { output });
  await shop.kubectl("create", "configmap", "last");
  const bucket = `--s3-endpoint ${endpoint} --s3-credentials-file /etc/triarch/s3 --key-file recovery.key`;
  const read = `triarch snapshot get s3://backups/prod configmap last -n shop --latest ${bucket} | grep last`;
  await until("the last write in the bucket", patienceMs, () => s1.run(read), pollMs);
  await Promise.all(servers.map(({ machine }) => machine.cutPower()));
}

async function readWithoutTriarch(t: Test, { lab: { lab }, servers, saved, endpoint, digests }: Site): Promise<void> {
  const blocks = shellBlocks(await readFile(join(top, "docs/reference/backups.md"), "utf8"));
  const { commands = "false" } =
    blocks.find((block) => block.commands.includes("age -d -i recovery.key password")) ?? {};
  const key = await readFile(servers[0].machine.disk.path("recovery.key"), "utf8");
  for (const [name, { repository }] of saved) {
    const [folder, url] = [join(lab.folder, `plain-${name}`), `${endpoint}/backups/prod/volumes/${repository}`];
    await mkdir(folder, { recursive: true });
    const script = `cd "$1"; echo "$2" >recovery.key
      export AWS_ACCESS_KEY_ID="$3" AWS_SECRET_ACCESS_KEY="$4" RESTIC_CACHE_DIR="$1/cache"
      curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 --user "$3:$4" -H "x-amz-content-sha256: UNSIGNED-PAYLOAD" -O ${url}/password.age
      { ${commands.replace(/s3:\S+/, `s3:${url}`)} } >&2
      cd files/data; ${digestScript}`;
    const digest = await lab.router.run(script, folder, key, credentials.accessKeyId, credentials.secretAccessKey);
    digests.push(`${name} ${digest.trim()}`);
  }
  t.ok(existsSync(join(lab.folder, "plain-db/files/data/pg/PG_VERSION")), "age and restic get the files");
}

async function rebuild(t: Test, site: Site): Promise<void> {
  const lost = site.servers;
  site.servers = await addServers(site, "n");
  const [first, ...others] = site.servers;
  const runbook = new Runbook();
  await lost[0].copyTo("recovery.key", first);
  await runbook.rebuild(first, { HOST_FLAGS, AWS_ENDPOINT_URL: site.endpoint });
  await site.recipe.loadImages(first);
  await runbook.deleteNodes(first, ["s1", "s2", "s3"]);
  await runbook.joinServers(first, others, HOST_FLAGS);
  await Promise.all(others.map((server) => site.recipe.loadImages(server)));
  await runbook.checkResult(first);
  const shop = new Shop(first);
  for (const name of applications)
    t.ok((await shop.check(name)) >= site.saved.get(name)!.writeCount, `${name} passes its checks, with every write`);
  t.equal(await shop.sql("select count(*) from orders"), "1000");
  t.same((await startsOn(site.servers)).sort(), site.digests, "each pod started once, on exactly the saved files");
  const drill = await runbook.steps(first, "Rebuild from backups", ["drill run"]);
  t.match(drill, /volume/i, "the drill reads the volumes' copies");
}

async function repairAndRemove(t: Test, { servers }: Site): Promise<void> {
  const shop = new Shop(servers[0]);
  const node = await shop.field("db", ".spec.nodeName");
  const host = servers.find(({ name }) => name === node)!;
  const { volumePools: trial } = poolTrials;
  const intact = await host.run(trial.read);
  for (const damage of ["remove", "stale"] as const) {
    // The repair can come before the look at the damage.
    const isDamaged = async () =>
      (await host.run(`${trial[damage]}; (${trial.read}) || echo damaged`)).match("damaged");
    await until(`the damage ${damage}`, 60_000, async () => (await isDamaged()) ?? undefined);
    t.equal(await until("the repair", 60_000, () => host.run(trial.read)), intact, `it is repaired after ${damage}`);
    t.ok(await shop.check("db"), "the database works");
  }
  await host.run(`triarch service uninstall; triarch down --data-dir ${dataDir}`);
  t.notMatch(await host.run("findmnt --list"), /\.pool|\/dev\/loop\d +xfs/, "no mount stays");
  t.equal(await host.run("losetup --list"), "", "and no loop device");
}

const steps = {
  "three servers with a bucket": install,
  "the volumes are saved under load": save,
  "a deleted file": recoverFile,
  "a dropped table": recoverTable,
  "the operator's own files": putFiles,
  "a node reboots": reboot,
  "all machines are lost": loseAllMachines,
  "age and restic alone": readWithoutTriarch,
  "the rebuild": rebuild,
  "the pool is repaired and removed": repairAndRemove,
};

t.setTimeout(timeout);
t.test("volumes from a deleted file to the loss of all machines", { timeout, skip }, async (t) => {
  const site: Site = { ...(await prepare(t, "volume-backups.md")), saved: new Map(), digests: [] };
  for (const [name, step] of Object.entries(steps))
    if (t.passing()) await t.test(name, { timeout }, (t) => step(t, site));
});
