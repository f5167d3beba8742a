// The database of docs/guides/postgresql.md on three servers, for its test and its benchmark.
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { needsLab } from "@triarch/lab";
import { tryCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { addOnProgram, needsAddOns } from "../addons/images.ts";
import { imageOf, postgresContent, postgresHome } from "../addons/operator-installs.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import type { HostLab } from "./host-lab.ts";
import type { LabHost } from "./lab-host.ts";
import { Recipe } from "./recipe.ts";
import { recipePatienceMs as patienceMs, WriteLoad } from "./write-load.ts";
import { awaitCommitments } from "./writers.ts";

const psql = `${postgresHome}/bin/psql`;
const nodePort = 30_432;
const allRows = "select id from rows where id > 0";
const writesOnOneStandby = 20;

/** False, or what is missing. */
export async function needsDatabase(): Promise<string | false> {
  return (
    (!existsSync(psql) && "there is no PostgreSQL (Debian package postgresql-15)") ||
    needsAddOns("cloudnative-pg", "cloudnative-pg.yaml") ||
    (await needs(needsLab(), needsKubectl()))
  );
}

async function prepare(lab: HostLab): Promise<Recipe> {
  const recipe = await Recipe.of(lab, "postgresql.md", {
    "ghcr.io/cloudnative-pg/cloudnative-pg:1.30.0": imageOf("cloudnative-pg", addOnProgram("cloudnative-pg")),
    "ghcr.io/cloudnative-pg/postgresql:15-standard-trixie": await postgresContent(join(lab.lab.folder, "passwd")),
  });
  // The lab has no registry, and no cgroup controllers for limits.
  const manifest = (await readFile(addOnProgram("cloudnative-pg.yaml"), "utf8"))
    .replace("imagePullPolicy: Always", "imagePullPolicy: IfNotPresent")
    .replace(/ +limits:\n +cpu: 100m\n +memory: 200Mi\n/, "");
  await writeFile(join(recipe.folder, "cnpg-1.30.0.yaml"), manifest);
  return recipe;
}

export class Database {
  readonly hosts: LabHost[];
  readonly recipe: Recipe;
  readonly #lab: HostLab;
  readonly #load = new WriteLoad();
  #password = "";

  private constructor(lab: HostLab, recipe: Recipe, hosts: LabHost[]) {
    this.#lab = lab;
    this.recipe = recipe;
    this.hosts = hosts;
  }

  /** With synchronous replicas. */
  static async start(lab: HostLab): Promise<Database> {
    const recipe = await prepare(lab);
    const database = new Database(lab, recipe, await recipe.startCluster());
    const first = database.hosts[0]!;
    await recipe.download(first, "cnpg-1.30.0.yaml");
    for (const step of ["apply --server-side", "kind: Cluster", "kubectl wait", "psql"])
      await recipe.reader.follow(first, step);
    await database.#open();
    return database;
  }

  /** Changes to asynchronous replicas. */
  async fenceInPlace(): Promise<void> {
    const via = this.hosts[0]!;
    await this.recipe.reader.follow(via, "synchronous: null");
    await until("the change to reach the pods", patienceMs, async () => {
      const fences = await via.kubectl("get", "pods", "-o", "jsonpath={..annotations.triarch\\.dev/fence}");
      const standbys = await this.query(via, "show synchronous_standby_names");
      return (fences === "in-place in-place in-place" && standbys?.trim() === "") || undefined;
    });
    await this.awaitWhole();
  }

  async #open(): Promise<void> {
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
      platform,
    });
    return exitCode === 0 ? stdout : undefined;
  }

  /** Unplugs the primary's machine under load, and returns when another accepts writes. */
  async losePrimary({ keepsCarrier }: { keepsCarrier: boolean }) {
    const instance = await this.#status("{.status.currentPrimary}");
    const lost = await this.#hostOf(instance);
    const via = this.hosts.find((host) => host !== lost)!;
    const lostOperator = lost.name === (await this.#operator(via)).node;
    await writeBeside(lost, instance);
    const outage = await this.#load.through(
      (id) => this.query(via, `insert into rows values (${id}) returning inet_server_addr()`),
      () => lost.machine.unplug({ keepsCarrier }),
    );
    const lastOldMs = 1_000 * Number(await lost.run("grep -E '^[0-9.]+$' beside.log | tail -n 1"));
    if (!(lastOldMs > outage.lostAtMs - 2_000)) throw new Error("the client beside the old primary was not writing");
    const stored = await until("the rows", patienceMs, () => this.query(via, allRows));
    return {
      lost,
      via,
      instance,
      outage,
      missing: this.#load.takeMissing(stored.split("\n")),
      hadTwoPrimaries: lastOldMs >= outage.takenOverAtMs,
      summary:
        `${lost.name}${lostOperator ? " with the leading operator" : ""}: the old primary last committed after ` +
        `${Math.round(lastOldMs - outage.lostAtMs)} ms, and writes resumed after ${outage.durationMs} ms`,
    };
  }

  /**
   * Lets one standby fall behind, takes the other one down, and unplugs the primary's machine. Once the operator has
   * decided, the current standby returns.
   */
  async losePrimaryAndCurrentStandby() {
    const first = this.hosts[0]!;
    const primary = await this.#status("{.status.currentPrimary}");
    const standbys = (await this.#status("{.status.instanceNames[*]}")).split(" ").filter((name) => name !== primary);
    const [current = "", stale = ""] = standbys;
    const [lost, via, behind] = await Promise.all([this.#hostOf(primary), this.#hostOf(current), this.#hostOf(stale)]);
    const primaryAddress = await first.kubectl("get", "pod", primary, "-o", "jsonpath={.status.podIP}");
    const replication = `PREROUTING -t raw -s ${primaryAddress} -p tcp --sport 5432 -j DROP`;
    const insert = (id: string) => this.query(via, `insert into rows values (${id}) returning inet_server_addr()`);

    await behind.run(`iptables -I ${replication}`);
    await this.#load.write(insert, writesOnOneStandby);
    const rowsOnStale = await first.kubectl("exec", stale, "-c", "postgres", "--", "psql", "-At", "app", "-c", allRows);
    const staleLacks = this.#load.missingFrom(rowsOnStale.split("\n")).length;
    // Its volume ties the instance to its node, so the operator's new pod stays pending.
    await via.kubectl("cordon", via.name);
    await via.kubectl("delete", "pod", current);
    await lost.machine.unplug({ keepsCarrier: true });
    await behind.run(`iptables -D ${replication}`);
    const decision = await until("the operator's decision", patienceMs, () => this.#decision(via, stale), 3_000);

    await via.kubectl("uncordon", via.name);
    await this.#load.write(insert, 1);
    const stored = await until("the rows", patienceMs, () => this.query(via, allRows));
    return { lost, staleLacks, decision, missing: this.#load.takeMissing(stored.split("\n")) };
  }

  async #decision(via: LabHost, stale: string): Promise<"promoted" | "waited" | undefined> {
    if ((await this.#status("{.status.targetPrimary}", via)) === stale) return "promoted";
    const log = await via.kubectl("-n", "cnpg-system", "logs", "--tail=200", (await this.#operator(via)).pod);
    return log.includes("Preventing failover") ? "waited" : undefined;
  }

  async #hostOf(instance: string): Promise<LabHost> {
    const node = await this.hosts[0]!.kubectl("get", "pod", instance, "-o", "jsonpath={.spec.nodeName}");
    return this.hosts.find(({ name }) => name === node)!;
  }

  /** The one that leads. */
  async #operator(via: LabHost): Promise<{ pod: string; node: string }> {
    const get = (...args: string[]) => via.kubectl("-n", "cnpg-system", "get", ...args);
    const [pod = ""] = (await get("leases", "-o", "jsonpath={..holderIdentity}")).split("_");
    return { pod, node: await get("pod", pod, "-o", "jsonpath={.spec.nodeName}") };
  }

  #status(path: string, via = this.hosts[0]!): Promise<string> {
    return via.kubectl("get", "clusters.postgresql.cnpg.io", "db", "-o", `jsonpath=${path}`);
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
