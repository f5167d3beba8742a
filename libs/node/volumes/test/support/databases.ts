// PostgreSQL and SQLite under load in one volume, and their own checks of a copy of it.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { promisify } from "node:util";

export const postgresFolder = "/usr/lib/postgresql/15/bin";
export const needsPostgres = !existsSync(`${postgresFolder}/postgres`) && "needs PostgreSQL 15";
const asPostgres = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"];

export async function run([file = "", ...args]: readonly string[], timeoutMs = 1_800_000): Promise<string> {
  return (await promisify(execFile)(file, args, { cwd: "/", timeout: timeoutMs, maxBuffer: 2 ** 26 })).stdout.trim();
}

/** A server in `FOLDER/pg`, which listens only on a socket in `sockets`. */
export class Postgres {
  readonly #data: string;
  readonly #sockets: string;

  constructor(folder: string, sockets: string) {
    this.#data = join(folder, "pg");
    this.#sockets = sockets;
  }

  async create(): Promise<void> {
    await run(["install", "-d", "-o", "postgres", "-m", "700", this.#data, this.#sockets]);
    await run([...asPostgres, `${postgresFolder}/initdb`, "--data-checksums", "--auth=trust", "-D", this.#data]);
  }

  serverCommand(...settings: readonly string[]): string[] {
    const flags = ["listen_addresses=", ...settings].flatMap((setting) => ["-c", setting]);
    return [...asPostgres, `${postgresFolder}/postgres`, "-D", this.#data, "-k", this.#sockets, ...flags];
  }

  client(program: string, ...args: readonly string[]): string[] {
    return [`${postgresFolder}/${program}`, "-h", this.#sockets, "-U", "postgres", ...args, "postgres"];
  }

  /** Recovers it as after a power cut. @throws unless its pages, its indexes and pgbench's sums are right */
  async check(): Promise<void> {
    const control = (...args: string[]) =>
      run([...asPostgres, `${postgresFolder}/pg_ctl`, "-D", this.#data, "-w", ...args]);
    await run(["install", "-d", "-o", "postgres", this.#sockets]);
    // That process is the original's.
    await run(["rm", "-f", join(this.#data, "postmaster.pid")]);
    await control(
      "-l",
      join(this.#data, "log"),
      "-o",
      `-c listen_addresses= -c fsync=off -k ${this.#sockets}`,
      "start",
    );
    try {
      await run(this.client("pg_amcheck", "--install-missing", "--heapallindexed", "--schema=public"));
      const sums = [
        "abalance from pgbench_accounts",
        "tbalance from pgbench_tellers",
        "bbalance from pgbench_branches",
        "delta from pgbench_history",
      ];
      const query = sums.map((sum) => `select coalesce(sum(${sum.replace(" ", "), 0) ")}`).join(" union ");
      const distinct = await run(this.client("psql", "-Atc", query));
      if (distinct.includes("\n")) throw new Error(`pgbench's sums differ: ${distinct.replaceAll("\n", ", ")}`);
    } finally {
      await control("-m", "immediate", "stop");
    }
  }
}

/** Moves amounts between rows, with a rollback journal or a WAL. */
export function sqliteCommand(file: string, journal: "delete" | "wal"): string[] {
  const program = `
    const db = new (require("node:sqlite").DatabaseSync)(process.argv[1]);
    db.exec(\`pragma journal_mode = ${journal}; pragma wal_autocheckpoint = 50; begin; create table t (id integer primary key, amount, note); create index i on t (amount);
      with recursive n(id) as (select 1 union all select id + 1 from n where id < 5000) insert into t select id, 0, randomblob(500) from n; commit\`);
    const change = db.prepare("update t set amount = amount + ?, note = randomblob(500) where id = abs(?) % 5000 + 1");
    for (;;) {
      db.exec("begin");
      for (const amount of [3, 4, -7, 9, -9]) change.run(amount, Math.floor(Math.random() * 1e6));
      db.exec("commit");
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2);
    }`;
  return [process.execPath, "-e", program, file];
}

export function checkSqlite(file: string): void {
  using db = new DatabaseSync(file);
  const found = db
    .prepare(
      "select (select group_concat(integrity_check) from pragma_integrity_check) as state, count(*) as count, sum(amount) as sum from t",
    )
    .get();
  if (JSON.stringify(found) !== '{"state":"ok","count":5000,"sum":0}')
    throw new Error(`SQLite has ${JSON.stringify(found).slice(0, 200)}`);
}
