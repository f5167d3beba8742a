// Executes docs/guides/postgresql.md on three servers. A client outside the machines records every acknowledged row.
// The times are printed, not asserted. ROUNDS repeats each loss, by turns with and without the carrier.
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t, { type Test } from "tap";
import { needsLab } from "@triarch/lab";
import { tryCommand } from "@triarch/machine";
import { addOnProgram, needsAddOns } from "../addons/images.ts";
import { imageOf, postgresContent, postgresHome } from "../addons/operator-installs.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { HostLab } from "./host-lab.ts";
import type { LabHost } from "./lab-host.ts";
import { Recipe } from "./recipe.ts";
import { awaitCommitments } from "./writers.ts";

const [timeout, patienceMs] = [3_600_000, 420_000];
const rounds = Number(process.env["ROUNDS"] ?? 2);
const psql = `${postgresHome}/bin/psql`;
const nodePort = 30_432;
const skip =
  (!existsSync(psql) && "there is no PostgreSQL (Debian package postgresql-15)") ||
  needsAddOns("cloudnative-pg", "cloudnative-pg.yaml") ||
  (await needs(needsLab(), needsKubectl()));

async function prepare(lab: HostLab): Promise<Recipe> {
  const recipe = await Recipe.of(lab, "postgresql.md", {
    "ghcr.io/cloudnative-pg/cloudnative-pg:1.30.0": imageOf("cloudnative-pg", addOnProgram("cloudnative-pg")),
    "ghcr.io/cloudnative-pg/postgresql:15": await postgresContent(join(lab.lab.folder, "passwd")),
  });
  // The lab has no registry, and no cgroup controllers for limits.
  const manifest = (await readFile(addOnProgram("cloudnative-pg.yaml"), "utf8"))
    .replace("imagePullPolicy: Always", "imagePullPolicy: IfNotPresent")
    .replace(/ +limits:\n +cpu: 100m\n +memory: 200Mi\n/, "");
  await writeFile(join(recipe.folder, "cnpg-1.30.0.yaml"), manifest);
  return recipe;
}

class Database {
  readonly hosts: LabHost[];
  readonly #lab: HostLab;
  #password = "";
  #rows = 0;

  constructor(lab: HostLab, hosts: LabHost[]) {
    this.#lab = lab;
    this.hosts = hosts;
  }

  async open(): Promise<void> {
    const via = this.hosts[0]!;
    await this.awaitWhole();
    this.#password = atob(await via.kubectl("get", "secret", "db-app", "-o", "jsonpath={.data.password}"));
    const overrides = JSON.stringify({ spec: { ports: [{ port: 5432, nodePort }] } });
    await via.kubectl(
      "expose",
      "service",
      "db-rw",
      "--name=outside",
      "--labels=app=outside",
      "--type=NodePort",
      `--overrides=${overrides}`,
    );
    await until("the table", patienceMs, () => this.query(via, "create table if not exists rows (id int)"));
  }

  async awaitWhole(): Promise<void> {
    await until(
      "three ready instances",
      patienceMs,
      async () => {
        const state = await this.#status("{.status.readyInstances} {.status.phase}");
        if (state !== "3 Cluster in healthy state")
          throw new Error(`${state}\n${await this.hosts[0]!.kubectl("get", "pods", "-A", "-o", "wide")}`);
        return true;
      },
      3_000,
    );
    await awaitCommitments(this.hosts[0]!, 3);
  }

  /** @returns undefined if it fails */
  async query({ address }: LabHost, sql: string): Promise<string | undefined> {
    const url = `postgresql://app:${this.#password}@${address}:${nodePort}/app?connect_timeout=2`;
    const { exitCode, stdout } = await tryCommand("env", [...this.#lab.lab.router.enter, psql, url, "-Atc", sql], {
      timeoutMs: 5_000,
    });
    return exitCode === 0 ? stdout : undefined;
  }

  /** Unplugs the primary's machine under load, and returns when another accepts writes. */
  async losePrimary(t: Test, { keepsCarrier }: { keepsCarrier: boolean }) {
    const instance = await this.#status("{.status.currentPrimary}");
    const node = await this.hosts[0]!.kubectl("get", "pod", instance, "-o", "jsonpath={.spec.nodeName}");
    const lost = this.hosts.find(({ name }) => name === node)!;
    const via = this.hosts.find((host) => host !== lost)!;
    const acknowledged: { id: string; atMs: number; server: string }[] = [];
    const writeUntil = async (isDone: () => boolean): Promise<void> => {
      for (const deadlineMs = Date.now() + patienceMs; !isDone(); await delay(250)) {
        if (Date.now() > deadlineMs) throw new Error("no primary accepts writes");
        const id = `${++this.#rows}`;
        const server = await this.query(via, `insert into rows values (${id}) returning inet_server_addr()`);
        if (server !== undefined) acknowledged.push({ id, server, atMs: Date.now() });
      }
    };
    await writeBeside(lost, instance);
    await writeUntil(() => acknowledged.length >= 8);
    const lostAtMs = Date.now();
    await Promise.all([
      writeUntil(() => acknowledged.at(-1)?.server !== acknowledged[0]?.server),
      lost.machine.unplug({ keepsCarrier }),
    ]);
    const resumedAtMs = acknowledged.at(-1)!.atMs;
    await delay(2_000);
    const lastOldMs = 1_000 * Number(await lost.run("grep -E '^[0-9.]+$' beside.log | tail -n 1"));
    const seconds = (atMs: number) => ((atMs - lostAtMs) / 1_000).toFixed(1);
    t.comment(
      `${node}: the old primary last committed after ${seconds(lastOldMs)} s, and writes resumed after ${seconds(resumedAtMs)} s`,
    );
    t.ok(lastOldMs < resumedAtMs, "the old primary had stopped accepting writes");
    const stored = (
      await until("the rows", patienceMs, () => this.query(via, "select id from rows where id > 0"))
    ).split("\n");
    return { lost, via, instance, missing: acknowledged.filter(({ id }) => !stored.includes(id)) };
  }

  #status(path: string): Promise<string> {
    return this.hosts[0]!.kubectl("get", "clusters.postgresql.cnpg.io", "db", "-o", `jsonpath=${path}`);
  }
}

/** A client that is cut off together with the primary. It logs the time of each commit. */
async function writeBeside(host: LabHost, instance: string): Promise<void> {
  const id = await host.kubectl("get", "pod", instance, "-o", "jsonpath={.status.containerStatuses[0].containerID}");
  await host.run('setsid docker exec -i "${ID#*//}" psql -At app <<<"$SQL" >beside.log 2>&1 &', {
    ID: id,
    SQL: "insert into rows values (0) returning extract(epoch from clock_timestamp()) \\watch 0.2",
  });
}

t.setTimeout(timeout);
t.test("PostgreSQL on the default class", { timeout, skip }, async (t) => {
  const lab = await HostLab.of(t);
  const recipe = await prepare(lab);
  const s1 = await recipe.addServer(1);
  const database = new Database(lab, [s1, await recipe.addServer(2, s1), await recipe.addServer(3, s1)]);
  await recipe.follow(s1);
  await database.open();
  t.match(await s1.triarch("forecast"), /Cluster\/db +cannot be known[^]*only copy is there: default\/db-\d \(1Gi\)/);

  t.comment("synchronous replicas");
  for (let round = 1; round <= rounds; round++) {
    const { lost, missing } = await database.losePrimary(t, { keepsCarrier: round % 2 === 0 });
    t.same(missing, [], "no acknowledged row is lost");
    await lost.machine.plug();
    await database.awaitWhole();
  }

  t.comment("asynchronous replicas, fenced in place");
  await recipe.follow(s1);
  await until("the change to reach the pods", patienceMs, async () => {
    const values = await s1.kubectl(
      "get",
      "pods",
      "-o",
      "jsonpath={.items[*].metadata.annotations.triarch\\.dev/fence}",
    );
    return (
      (values === "in-place in-place in-place" &&
        (await database.query(s1, "show synchronous_standby_names"))?.trim() === "") ||
      undefined
    );
  });
  await database.awaitWhole();
  for (let round = 1; round < rounds; round++) {
    const { lost } = await database.losePrimary(t, { keepsCarrier: round % 2 === 0 });
    await lost.machine.plug();
    await database.awaitWhole();
  }

  const { lost, via, instance } = await database.losePrimary(t, { keepsCarrier: true });
  await lost.machine.cutPower();
  await recipe.follow(via, { NODE: lost.name, INSTANCE: instance });
  database.hosts.splice(database.hosts.indexOf(lost), 1, await recipe.addServer(4, via));
  await database.awaitWhole();
  const rebuilt = await via.kubectl(
    "get",
    "pods",
    "--field-selector=spec.nodeName=s4,status.phase=Running",
    "-o",
    "name",
  );
  const count = "select count(*) from rows";
  const replicated = await via.kubectl("exec", rebuilt, "-c", "postgres", "--", "psql", "-At", "app", "-c", count);
  t.equal(replicated, (await database.query(via, count))?.trim(), "the new machine's replica has every row");
});
