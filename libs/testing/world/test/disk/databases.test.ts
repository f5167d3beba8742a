import t from "tap";
import { seededRng, utf8 } from "@triarch/base";
import { systemPlatform, type Database, type Databases } from "@triarch/platform";
import { Machine, outcomeOf, pick, temporaryDirectory } from "./support.ts";

const views = { keyEncoding: "view", valueEncoding: "view" } as const;

function put(database: Database, key: string, value: Uint8Array, sync: boolean): Promise<void> {
  return database.batch<Uint8Array, Uint8Array>([{ type: "put", key: utf8(key), value }], { sync });
}

async function randomTrace(databases: Databases, directory: string, seed: number): Promise<unknown[]> {
  const rng = seededRng(seed);
  const bytes = (): Uint8Array => Uint8Array.from({ length: 1 + rng.int(2) }, () => pick(rng, [0, 1, 127, 128, 255]));
  const trace = [await outcomeOf(databases.open(directory, { createIfMissing: false }))];
  let database = await databases.open(directory, views);
  let snapshot = database.snapshot();
  const readOptions = () => (rng.int(2) === 0 ? { snapshot } : {});
  const actions: (() => Promise<unknown>)[] = [
    () =>
      database.batch<Uint8Array, Uint8Array>(
        [
          { type: "put", key: bytes(), value: bytes() },
          { type: "del", key: bytes() },
        ],
        { sync: false },
      ),
    () => database.batch().put(bytes(), bytes()).del(bytes()).put(bytes(), new Uint8Array()).write(),
    async () => database.getSync<Uint8Array, Uint8Array>(bytes(), readOptions())?.join(),
    async () => (await database.keys({ limit: 2 }).all()).map((key) => key.toHex()),
    async () => {
      const range = { [pick(rng, ["gt", "gte"])]: bytes(), [pick(rng, ["lt", "lte"])]: bytes() };
      const iterator = database.iterator({ ...range, reverse: rng.int(2) === 0, ...readOptions() });
      await database.put(bytes(), bytes());
      const rows = [...(await iterator.nextv(1)), ...(await iterator.all())];
      return [rows.map(([key, value]) => `${key.toHex()}=${value.toHex()}`), await outcomeOf(iterator.nextv(1))];
    },
    async () => {
      await snapshot.close();
      snapshot = database.snapshot();
    },
  ];
  for (let round = 0; round < 3; round++) {
    for (let count = 0; count < 80; count++) trace.push(await pick(rng, actions)());
    if (round === 1) await database.compactRange(Uint8Array.of(0), Uint8Array.of(255));
    trace.push(await outcomeOf(databases.open(directory)));
    await database.close();
    trace.push(await outcomeOf(database.get(bytes())));
    database = await databases.open(directory, { ...views, createIfMissing: false });
    snapshot = database.snapshot();
  }
  await database.close();
  return trace;
}

t.test("random operations have the outcomes that they have on LevelDB", async (t) => {
  await using directory = await temporaryDirectory();
  for (let seed = 1; seed <= 4; seed++) {
    const path = `${directory.path}/${seed}`;
    const machine = new Machine(seed);
    machine.disk.writeText(`${directory.path}/other`, "");
    const simulated = await machine.run(randomTrace(machine.start().databases, path, seed));
    t.strictSame(simulated, await randomTrace(systemPlatform.databases, path, seed), `seed ${seed}`);
  }
});

t.test("a lock taken through a symbolic link excludes other processes until its task ends", async (t) => {
  const machine = new Machine();
  const [holder, other] = [machine.start(), machine.start()];
  await machine.run(other.databases.open("/db").then((database) => database.close()));
  t.same(machine.disk.list("/db"), ["000002.ldb", "CURRENT", "LOCK"]);
  await machine.run(holder.files.symlink("/db/LOCK", "/tmp/LOCK"));
  await machine.run(holder.databases.open("/tmp"));
  machine.disk.remove("/tmp");
  t.equal(await machine.run(outcomeOf(other.databases.open("/db"))), "LEVEL_LOCKED");
  holder.task.end();
  t.equal((await machine.run(other.databases.open("/db"))).status, "open");
});

t.test("a power cut keeps the synced batches and a prefix of the others", async (t) => {
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= 30; seed++) {
    const machine = new Machine(seed);
    const { databases, task } = machine.start();
    const database = await machine.run(databases.open("/db", views));
    for (const key of "abc") await machine.run(put(database, key, utf8(key), key === "a"));
    task.end();
    machine.disk.powerCut();
    const reopened = await machine.run(machine.start().databases.open("/db", views));
    await machine.run(put(reopened, "z", utf8("z"), true));
    machine.disk.copyTo("/db", machine.disk, "/copy");
    const copy = await machine.run(machine.start().databases.open("/copy", views));
    outcomes.add(Buffer.concat(await machine.run(copy.keys().all())).toString());
  }
  t.same([...outcomes].sort(), ["abcz", "abz", "az"]);
});

t.test("a full disk and a missing file are I/O errors", async (t) => {
  const machine = new Machine();
  const volume = machine.disk.createVolume(16_384);
  machine.disk.mount("/data", volume);
  const { databases } = machine.start();
  const database = await machine.run(databases.open("/data/db", views));
  t.equal(await machine.run(outcomeOf(put(database, "a", Buffer.alloc(20_000, 1), true))), "LEVEL_IO_ERROR");
  await machine.run(database.close());
  t.equal(await machine.run(outcomeOf(databases.open("/data/db"))), "LEVEL_IO_ERROR");
  volume.capacityBytes *= 2;
  const reopened = await machine.run(databases.open("/data/db", views));
  t.same(await machine.run(reopened.keys().all()), []);
  await machine.run(reopened.close());
  machine.disk.remove("/data/db/000002.ldb");
  await t.rejects(machine.run(databases.open("/data/db")), {
    cause: { code: "LEVEL_IO_ERROR", message: /no such file/ },
  });
});
