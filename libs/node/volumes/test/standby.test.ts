// Standbys on real disks: the holder's outbox and the standby's inbox, in two pools.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "@triarch/base";
import t, { type Test } from "tap";
import { systemPlatform as platform, type Platform } from "@triarch/platform";
import {
  addStandby,
  capture,
  Inbox,
  isUnchangedSince,
  listShelf,
  moveShelved,
  Outbox,
  plainHome,
  pooledHome,
  readRecord,
  removeShelved,
  whilePaused,
  type ChangeSource,
  type Home,
} from "../src/index.ts";
import { describeTree, freezerRoot, isolate, sh, signal, TestPool } from "./support/test-pool.ts";

const skip = isolate(import.meta.filename);
const timeout = 200_000;
const churn = join(import.meta.dirname, "support/churn.ts");
t.setTimeout(4 * timeout);

class Pair {
  readonly disk: TestPool;
  holder: Home;
  standby: Home;
  cgroups: string[] = [];
  /** The volume at the last copy's moment. */
  expected = "";
  #count = 0;

  constructor(disk: TestPool, holder: Home) {
    [this.disk, this.holder, this.standby] = [disk, holder, pooledHome(disk.root, "v", "v.standby")];
  }

  static async create(t: Test): Promise<Pair> {
    const [source, disk] = [await TestPool.create(t), await TestPool.create(t)];
    const pair = new Pair(disk, await source.addVolume("v"));
    await addStandby(platform, "v", pair.standby, signal);
    return pair;
  }

  inbox(on: Platform = platform): Inbox {
    return new Inbox(on, this.standby, { signal, isUrgent: true });
  }

  /** @returns undefined if nothing has changed */
  async offer(source: ChangeSource = "captured") {
    const since = (await readRecord(platform, this.standby, signal))?.copy?.id;
    const [id, outbox] = [`${++this.#count}-test`, new Outbox(platform, this.holder, "node", signal)];
    const target = await outbox.begin(since);
    const note = () => void (this.expected = describeTree(this.holder.data));
    const freezers = { root: freezerRoot, folders: this.cgroups };
    const whileStill = (work: (signal: AbortSignal) => Promise<unknown>) =>
      whilePaused(platform, freezers, (paused) => work(paused).then(note), { signal, limitMs: 60_000 });
    if (source === "still") note();
    if (
      source === "captured" &&
      (await capture(platform, { volumes: [target], whileStill, signal })).kind === "unchanged"
    )
      return undefined;
    const changes = await outbox.pack(since, id, source);
    if (changes === undefined) return undefined;
    const opened = changes.open();
    using tar = opened.tar;
    const archive = await buffer(tar.stdout);
    await tar.succeeded(opened.codes);
    await outbox.end(signal);
    const record = { lineage: "l", generation: 0, copy: { id, atMs: this.#count, isPoint: source !== "live" } };
    const update = { record, isPartial: changes.isPartial, shape: changes.shape };
    return { id, archive, sizeBytes: changes.sizeBytes, update };
  }

  async copy(source?: ChangeSource) {
    const offer = await this.offer(source);
    if (offer === undefined) return undefined;
    await this.inbox().stage(Readable.from([offer.archive]), offer.update);
    await this.inbox().commit();
    await this.inbox().apply();
    return offer;
  }

  /**
   * If a live folder becomes a link between the listing and the archive, that update or a later one fails. As the kubelet
   * does, this tries again, with a new standby if the update was committed.
   */
  async copyInTurns(source: ChangeSource, attemptsMax = 30): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        return void (await this.copy(source));
      } catch (error) {
        const isOfRace = /^cannot (unpack the changes|update the standby)|^its files differed/.test(messageOf(error));
        if (attempt === attemptsMax || !isOfRace) throw error;
      }
      const found = (await listShelf(platform, this.disk.root, signal)).find(({ kind }) => kind === "standby");
      if (found?.pending === undefined) continue;
      await removeShelved(platform, found, signal);
      await addStandby(platform, "v", this.standby, signal);
    }
  }

  get actual(): string {
    return describeTree(this.standby.data);
  }
}

const writeLarge = 'head -c 40M /dev/urandom > "$1/table"; mkdir "$1/log"; head -c 16M /dev/urandom > "$1/log/1"';
const overwrite = `dd if=/dev/urandom of="$1/table" bs=8k seek=$((RANDOM % 5000)) count=1 conv=notrunc status=none`;

await t.test("a standby is the volume at one moment, whatever its pod does", { skip, timeout }, async (t) => {
  const pair = await Pair.create(t);
  const pod = pair.disk.startPod([process.execPath, churn, pair.holder.data, "7"]);
  pair.cgroups = [pod.cgroup];
  await sleep(600);
  for (let round = 0; round < 3; round++) {
    await pair.copy();
    t.equal(pair.actual, pair.expected, `round ${round}`);
  }
  await pod.kill();
  pair.cgroups = [];
  const { id = "" } = (await pair.copy("still")) ?? {};
  t.equal(pair.actual, pair.expected, "and the final copy has every write");
  t.ok(await isUnchangedSince(platform, pair.holder, id, signal));
  sh('touch "$1/later"', pair.holder.data);
  t.notOk(await isUnchangedSince(platform, pair.holder, id, signal));
});

await t.test(
  "of a large file, only the changed ranges are sent, also after a rename or a handover",
  { skip, timeout },
  async (t) => {
    const pair = await Pair.create(t);
    sh(
      `${writeLarge}; cd "$1"; setfattr -n user.old -v 1 table; mkfifo fifo; echo x > $'odd\\n\\xff name'`,
      pair.holder.data,
    );
    t.ok((await pair.copy())!.archive.length > 56 * 2 ** 20);
    t.equal(await pair.copy(), undefined, "an unchanged volume sends nothing");
    const changes = `${overwrite}; cd "$1"; mv log/1 log/2; echo more >> log/2; fallocate -p -o 1M -l 8M table
    setfattr -x user.old table; setfattr -n user.new -v 2 table; chown 5:6 table; chmod 4750 table`;
    sh(changes, pair.holder.data);
    t.ok((await pair.copy())!.archive.length < 2 ** 18);
    t.equal(pair.actual, pair.expected);
    t.ok(Number(sh('du -m "$1/table" | cut -f1', pair.standby.data)) <= 34, "the hole is one there too");
    sh(`${overwrite}; truncate -s 5000000 "$1/log/2"; truncate -s 9000001 "$1/log/2"`, pair.holder.data);
    const final = (await pair.copy("still"))!;
    t.ok(final.archive.length < 2 ** 18);
    t.equal(pair.actual, pair.expected);

    await new Outbox(platform, pair.standby, "node", signal).beginWith(final.id);
    sh('cp "$1/holding" "$2/"', pair.standby.work, pair.holder.work);
    [pair.holder, pair.standby] = [pair.standby, pair.holder];
    t.equal(await pair.copy(), undefined, "the former holder is a current standby");
    sh(overwrite, pair.holder.data);
    t.ok((await pair.copy())!.archive.length < 2 ** 18);
    t.equal(pair.actual, pair.expected);
  },
);

await t.test(
  "a plain directory is copied while it changes, and exactly once it is still",
  { skip, timeout },
  async (t) => {
    const pair = await Pair.create(t);
    pair.holder = plainHome(pair.disk.root, "plain");
    sh('mkdir "$1"', pair.holder.data);
    const pod = pair.disk.startPod([process.execPath, churn, pair.holder.data, "3"]);
    await sleep(600);
    for (let round = 0; round < 2; round++) await pair.copyInTurns("live");
    await pod.kill();
    await pair.copyInTurns("still", 2);
    t.equal(pair.actual, pair.expected);
  },
);

await t.test("a power cut at any moment of an update leaves the old copy or the new", { skip, timeout }, async (t) => {
  const pair = await Pair.create(t);
  sh('cd "$1"; head -c 2M /dev/urandom > table; mkdir log; head -c 2M /dev/urandom > log/1', pair.holder.data);
  await pair.copy();
  // The fifth program commits the update, the seventh applies it, and the tenth removes it.
  const cuts = [2, 5, 6, 9, 10].map((program) => ({ program, delayMs: 0 }));
  cuts.push(...[15, 40, 80, 130].map((delayMs) => ({ program: 7, delayMs })));
  for (const [step, { program, delayMs }] of cuts.entries()) {
    const before = pair.actual;
    const changes = 'cd "$1"; echo $2 1<> table; mv log/* log/$2; rm -rf d*; mkdir d$2; seq 30 | split -l1 - d$2/';
    sh(changes, pair.holder.data, `x${step}`);
    const { archive, update } = (await pair.offer())!;
    let [startedCount, cut] = [0, Promise.resolve("")];
    const cutPower = () => sh('xfs_io -x -c shutdown "$1"', pair.disk.pool.folder);
    const spawn = ((...args: Parameters<typeof platform.programs.spawn>) => {
      if (++startedCount === program) cut = delayMs === 0 ? Promise.resolve(cutPower()) : sleep(delayMs).then(cutPower);
      return platform.programs.spawn(...args);
    }) as typeof platform.programs.spawn;
    const inbox = pair.inbox({ ...platform, programs: { ...platform.programs, spawn } });
    await inbox
      .stage(Readable.from([archive]), update)
      .then(() => inbox.commit())
      .then(() => inbox.apply())
      .catch(() => undefined);
    await cut;
    await pair.disk.remount();
    const [found] = await listShelf(platform, pair.disk.root, signal);
    if (found?.pending !== undefined) await pair.inbox().apply();
    const isNew = (await readRecord(platform, pair.standby, signal))?.copy?.id === update.record.copy.id;
    t.same([isNew, pair.actual], program > 5 ? [true, pair.expected] : [false, before], `${program}, ${delayMs} ms`);
  }
});

await t.test("a holder's archive reaches nothing but its standby", { skip, timeout }, async (t) => {
  const pair = await Pair.create(t);
  sh(writeLarge, pair.holder.data);
  const { update } = (await pair.copy())!;
  const [outside, forged] = [join(pair.disk.root, "outside"), join(pair.disk.root, "forged")];
  sh('mkdir "$1"; echo intact > "$1/file"', outside);
  const send = async (text: string, isPartial: boolean) => {
    const make = `rm -rf "$1"; mkdir -p "$1"/{data,stubs}; cd "$1"; touch removals patches spans ranges; ${text}; tar -cf ../forged.tar *`;
    sh(make, forged, outside);
    await pair.inbox().stage(platform.files.createReadStream(`${forged}.tar`), { ...update, isPartial, shape: 1 });
    await pair.inbox().commit();
    await pair.inbox().apply();
  };
  await t.rejects(send('rmdir data; ln -s "$2" data', false), /no root/);
  await t.rejects(
    send(String.raw`printf '%s\0' "../../$2/file" ../holding ../../holding > removals; ln -s "$2" data/link`, true),
    /differed/,
  );
  t.match(await readRecord(platform, pair.standby, signal), { copy: undefined }, "a copy that differs is none");
  await t.rejects(
    send(
      String.raw`printf '%s\0' 0 table ../holding.new > patches; printf 'o 0\nopen %s\nt 0\n' "$2/file" > spans`,
      true,
    ),
    /cannot update the standby/,
  );
  t.same([sh('cat "$1/file"', outside), existsSync(join(pair.standby.work, "holding.new"))], ["intact", false]);
});

await t.test("a directory changes its role in one rename, and replaces no other", { skip, timeout }, async (t) => {
  const pair = await Pair.create(t);
  await pair.copy();
  const { root } = pair.disk;
  sh('mkdir "$1/v"', root);
  const list = () => listShelf(platform, root, signal);
  const [live, standby] = await list();
  await t.rejects(moveShelved(platform, standby!, { kind: "live" }, signal), /exists/);
  await moveShelved(platform, live!, { kind: "aside", atMs: 5 }, signal);
  await moveShelved(platform, standby!, { kind: "live" }, signal);
  const found = await list();
  t.match(found, [
    { name: "v", kind: "live", home: { kind: "pooled" }, record: { lineage: "l" } },
    { name: "v", kind: "aside", atMs: 5, home: { kind: "plain" } },
  ]);
  for (const shelved of found) await removeShelved(platform, shelved, signal);
  await addStandby(platform, "v", pair.standby, signal);
  await removeShelved(platform, (await list())[0]!, signal);
  t.same([await list(), existsSync(pair.standby.work)], [[], false]);
});

await t.test("holes need neither room nor time, in a first copy or a later one", { skip, timeout }, async (t) => {
  const pair = await Pair.create(t);
  // `describeTree` would read the holes.
  const ends = (home: Home) =>
    sh('cd "$1"; for file in */*; do stat -c "%n %s %a %u %y" "$file"; tail -c 2 "$file"; done', home.data);
  for (const name of ["first", "later"]) {
    const write = 'mkdir "$1"; echo x | dd of="$1/sparse" bs=1G seek=4000 status=none; chown 5 "$1/sparse"';
    sh(write, join(pair.holder.data, name));
    t.ok((await pair.copy("live"))!.sizeBytes < 2 ** 20, name);
    t.equal(ends(pair.standby), ends(pair.holder));
  }
});
