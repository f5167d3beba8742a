// The cost of a pooled volume and its backups, through the commands, on a local cluster with containers.
import { mkdirSync, realpathSync, rmSync } from "node:fs";
import { join } from "node:path";
import { needsPostgres, run } from "../../../libs/node/volumes/test/support/databases.ts";
import { median, progress, range, short, table } from "../figures.ts";
import { measureStandby } from "./standby-bench.ts";
import { VolumeBench } from "./volume-bench.ts";

interface Options {
  readonly rounds: number;
  readonly seconds: number;
  readonly only: string | undefined;
}

type Note = (name: string, value: number) => void;

const parts = {
  speed: (bench: VolumeBench, note: Note, options: Options) => measureSpeed(bench, note, options),
  database: (bench: VolumeBench, note: Note, options: Options) => measureDatabase(bench, note, options, 100),
  files: (bench: VolumeBench, note: Note, options: Options) => measureFiles(bench, note, options, 100_000),
  "large-database": (bench: VolumeBench, note: Note, options: Options) => measureDatabase(bench, note, options, 1_000),
  "large-files": (bench: VolumeBench, note: Note, options: Options) => measureFiles(bench, note, options, 1_000_000),
  standby: (bench: VolumeBench, note: Note, options: Options) =>
    measureStandby(bench, note, { ...options, scale: 130 }),
  "large-standby": (bench: VolumeBench, note: Note, options: Options) =>
    measureStandby(bench, note, { ...options, scale: 1_300 }),
};

export async function benchVolumes(options: Options): Promise<string> {
  if (needsPostgres !== false) throw new Error(needsPostgres);
  const values = new Map<string, number[]>();
  for (const [part, measure] of Object.entries(parts)) {
    if (!(options.only ?? "speed,database,files").split(",").includes(part)) continue;
    const note: Note = (name, value) => {
      values.set(`${part}: ${name}`, [...(values.get(`${part}: ${name}`) ?? []), value]);
      progress(`${part}: ${name}: ${short(value)}`);
    };
    await using bench = await VolumeBench.start(part.endsWith("standby") ? 2 : 1);
    await measure(bench, note, options);
  }
  return table(
    ["", "median", "range"],
    [...values].map(([name, all]) => [name, short(median(all)), range(all)]),
  );
}

/** A point changes where the later writes go, so each pooled run follows one. */
async function measureSpeed(bench: VolumeBench, note: Note, { rounds, seconds }: Options): Promise<void> {
  const [plain, pooled] = [await bench.postgres("plain", 50), await bench.postgres("pooled", 50)];
  await bench.backUp("pooled");
  for (let round = 0; round < rounds; round++) {
    for (const clients of [1, 8]) {
      const [base, during] = [
        await plain.load(clients, seconds),
        (await Promise.all([pooled.load(clients, seconds), bench.backUp("pooled")]))[0],
      ];
      note(`${clients} clients, during a backup, beside a plain directory`, during / base);
      note(`${clients} clients, after it`, (await pooled.load(clients, seconds)) / base);
    }
  }
  for (const name of ["plain", "pooled"]) await bench.remove(name);
}

async function measureDatabase(
  bench: VolumeBench,
  note: Note,
  { rounds, seconds }: Options,
  scale: number,
): Promise<void> {
  const name = `db-${scale}`;
  const database = await bench.postgres(name, scale);
  await compareWithRestic(bench, note, name);
  for (let round = 0; round < rounds; round++) {
    for (const [label, rate] of [
      ["100 transactions a second", 100],
      ["full load", undefined],
    ] as const) {
      await database.load(8, seconds, rate);
      await using _load = database.startLoad(8, rate);
      note(`pause at ${label}, ms`, (await bench.backUp(name)).pauseMs);
    }
  }
  await bench.remove(name);
}

async function measureFiles(bench: VolumeBench, note: Note, { rounds }: Options, count: number): Promise<void> {
  const name = `files-${count}`;
  await bench.startPod(name, "while :; do date > /mnt/$((RANDOM % 100)).log; sleep 0.05; done");
  const program = `const fs = require("fs"); process.chdir(process.argv[1]);
    for (let i = 0; i < ${count}; i++) { if (i % 200 === 0) fs.mkdirSync("d" + i / 200); fs.writeFileSync("d" + Math.floor(i / 200) + "/" + i, crypto.getRandomValues(new Uint8Array(500 + i % 3000))); }`;
  await run([process.execPath, "-e", program, await bench.pathOf(name)]);
  await compareWithRestic(bench, note, name);
  for (let round = 0; round < rounds; round++) {
    const { pauseMs, ms } = await bench.backUp(name);
    note("pause, ms", pauseMs);
    note("a later backup, s", ms / 1_000);
  }
  await bench.remove(name);
}

/** restic by itself creates its repository, reads the live files, and writes to the same disk. It follows no link. */
async function compareWithRestic(bench: VolumeBench, note: Note, name: string): Promise<void> {
  const folder = join(bench.folder, "restic");
  mkdirSync(folder);
  const restic = (...args: string[]) => [
    "env",
    "RESTIC_PASSWORD=x",
    "restic",
    "-q",
    "-r",
    join(folder, "repository"),
    "--cache-dir",
    join(folder, "cache"),
    ...args,
  ];
  const timed = async (...commands: string[][]): Promise<number> => {
    await run(["sync"]);
    const startedMs = performance.now();
    for (const command of commands) await run(command);
    return performance.now() - startedMs;
  };
  const savedMs = await timed(restic("init"), restic("backup", realpathSync(await bench.pathOf(name))));
  const ownSavedMs = (await bench.backUp(name)).ms;
  const restoredMs = await timed(restic("restore", "latest", "--target", join(folder, "target")), ["sync"]);
  const ownRestoredMs = await bench.restoreFromBackups(name);
  note("first backup, s", ownSavedMs / 1_000);
  note("its speed beside restic's", savedMs / ownSavedMs);
  note("restore, s", ownRestoredMs / 1_000);
  note("its speed beside restic's restore", restoredMs / ownRestoredMs);
  note("restic's peak memory, MB", bench.takeResticPeakBytes() / 1e6);
  rmSync(folder, { recursive: true });
}
