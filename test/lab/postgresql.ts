// The database of docs/guides/postgresql.md on three servers, for its test and its benchmark.
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { needsLab } from "@triarch/lab";
import { tryCommand } from "@triarch/machine";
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
    "ghcr.io/cloudnative-pg/postgresql:15": await postgresContent(join(lab.lab.folder, "passwd")),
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
    await recipe.follow(database.hosts[0]!);
    await database.#open();
    return database;
  }

  /** Changes to asynchronous replicas. */
  async fenceInPlace(): Promise<void> {
    const via = this.hosts[0]!;
    await this.recipe.follow(via);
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
    });
    return exitCode === 0 ? stdout : undefined;
  }

  /** Unplugs the primary's machine under load, and returns when another accepts writes. */
  async losePrimary({ keepsCarrier }: { keepsCarrier: boolean }) {
    const instance = await this.#status("{.status.currentPrimary}");
    const node = await this.hosts[0]!.kubectl("get", "pod", instance, "-o", "jsonpath={.spec.nodeName}");
    const lost = this.hosts.find(({ name }) => name === node)!;
    const via = this.hosts.find((host) => host !== lost)!;
    const lostOperator = node === (await this.#operatorNode());
    await writeBeside(lost, instance);
    const outage = await this.#load.through(
      (id) => this.query(via, `insert into rows values (${id}) returning inet_server_addr()`),
      () => lost.machine.unplug({ keepsCarrier }),
    );
    const lastOldMs = 1_000 * Number(await lost.run("grep -E '^[0-9.]+$' beside.log | tail -n 1"));
    if (!(lastOldMs > outage.lostAtMs - 2_000)) throw new Error("the client beside the old primary was not writing");
    const stored = await until("the rows", patienceMs, () => this.query(via, "select id from rows where id > 0"));
    return {
      lost,
      via,
      instance,
      outage,
      missing: this.#load.takeMissing(stored.split("\n")),
      hadTwoPrimaries: lastOldMs >= outage.takenOverAtMs,
      summary:
        `${node}${lostOperator ? " with the leading operator" : ""}: the old primary last committed after ` +
        `${Math.round(lastOldMs - outage.lostAtMs)} ms, and writes resumed after ${outage.durationMs} ms`,
    };
  }

  async #operatorNode(): Promise<string> {
    const get = (...args: string[]) => this.hosts[0]!.kubectl("-n", "cnpg-system", "get", ...args);
    const [pod = ""] = (await get("leases", "-o", "jsonpath={..holderIdentity}")).split("_");
    return get("pod", pod, "-o", "jsonpath={.spec.nodeName}");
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
