// Members whose folders are replaced with earlier copies.
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { emptyBytes, utf8 } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { readAbandonedMark, salvageMember } from "../src/index.ts";
import { LocalCluster } from "./local-cluster.ts";

t.setTimeout(240_000);
const options = { timeout: 60_000 };
const names = ["m1", "m2", "m3"];

class Images {
  readonly cluster: LocalCluster;

  /** Each member has an image with the key "before", and runs again. */
  static async take(t: Test): Promise<Images> {
    const images = new Images(await LocalCluster.start(t, 3, { timing: { tickMs: 20 } }));
    await images.put("before");
    await images.stop(...names);
    for (const name of names)
      cpSync(images.cluster.dir(name), images.cluster.dir(`${name}.image`), { recursive: true });
    await images.start(...names);
    return images;
  }

  private constructor(cluster: LocalCluster) {
    this.cluster = cluster;
  }

  async start(...members: string[]): Promise<void> {
    await Promise.all(members.map((name) => this.cluster.startMember(name)));
  }

  async stop(...members: string[]): Promise<void> {
    for (const name of members) await this.cluster.stop(name);
  }

  async put(key: string): Promise<void> {
    await (await this.cluster.leader()).server.put({ key: utf8(key), value: utf8("1") });
    await Promise.all(this.cluster.running.map(({ server }) => server.readBarrier()));
  }

  async has(name: string, key: string): Promise<boolean> {
    return (await this.cluster.member(name).server.range({ key: utf8(key) })).count === 1;
  }

  /** Waits until each member has saved the second runs of the others. */
  async seen(): Promise<void> {
    const sighting = /"0x\w+":\{"number":2,/g;
    const hasSeenBoth = (slot: string): boolean => slot.match(sighting)?.length === 2;
    await waitFor(async () =>
      names.every((name) => readFileSync(this.history(name), "latin1").split("\n").some(hasSeenBoth)),
    );
  }

  revert(...members: string[]): void {
    for (const name of members) {
      rmSync(this.cluster.dir(name), { recursive: true });
      cpSync(this.cluster.dir(`${name}.image`), this.cluster.dir(name), { recursive: true });
    }
  }

  /** As after an upgrade from 0.4.0, no member has seen another. */
  forgetRuns(): void {
    for (const name of names) rmSync(this.history(name));
  }

  history(name: string): string {
    return join(this.cluster.dir(name), "member/history");
  }
}

t.test("a reverted member stops for good, also when no leader remembers its log", options, async (t) => {
  const images = await Images.take(t);
  const { cluster } = images;
  await images.put("after");
  await images.seen();
  await images.stop(...names);
  images.revert("m3");
  await images.start(...names);
  t.match(await cluster.died("m3"), /was reverted to an earlier state than m[12] has seen.*replace this member/);
  await t.rejects(cluster.startMember("m3"), /was reverted/);
  t.ok(await images.has("m1", "after"));
  const salvaged = await salvageMember(
    { dataDir: cluster.dir("m3"), scratchDir: cluster.dir("scratch") },
    { platform: systemPlatform },
  );
  t.match(salvaged, { isReverted: true, damage: [/was reverted/] }, "a recovery does not count it as intact");
});

t.test("a leader's heartbeat is evidence too", options, async (t) => {
  const images = await Images.take(t);
  const { cluster } = images;
  const [follower = ""] = await cluster.followers();
  await images.put("after");
  await images.seen();
  await images.stop(follower);
  // With its true runs, the handshake finds nothing, as with a leader of 0.4.0.
  await images.start(follower);
  await images.stop(follower);
  const history = readFileSync(images.history(follower));
  images.revert(follower);
  writeFileSync(images.history(follower), history);
  await images.start(follower);
  t.match(await cluster.died(follower), /was reverted/);
});

t.test("a quorum of the past stops when it meets the member that has the later writes", options, async (t) => {
  const images = await Images.take(t);
  const { cluster } = images;
  await images.put("after");
  await images.seen();
  await images.stop(...names);
  images.revert("m1", "m2");
  await images.start("m1", "m2");
  for (let i = 0; i < 10; i++) await images.put("overtaken");
  await images.start("m3");
  for (const name of ["m1", "m2"]) t.match(await cluster.died(name), /earlier state than m3 has seen/);
  const range = (key: string) => cluster.member("m3").server.range({ key: utf8(key), serializable: true });
  t.equal((await range("after")).count, 1);
  t.equal((await range("overtaken")).count, 0);
  t.equal(readAbandonedMark(cluster.dir("m3"), { platform: systemPlatform }), undefined);
});

t.test(
  "without sightings, a member that has diverged from a quorum stops, and keeps its writes",
  options,
  async (t) => {
    const images = await Images.take(t);
    const { cluster } = images;
    await images.put("after");
    await images.stop(...names);
    images.revert("m1", "m2");
    images.forgetRuns();
    await images.start("m1", "m2");
    await images.put("instead");
    await images.start("m3");
    t.match(await cluster.died("m3"), /has another history than that of m[12]/);
    t.ok(await images.has("m1", "instead"));
    const keys: string[] = [];
    const inspect = { prefixes: ["a", "i"], visit: ({ key }: { key: string }) => keys.push(key) };
    await salvageMember(
      { dataDir: cluster.dir("m3"), scratchDir: cluster.dir("scratch"), inspect },
      { platform: systemPlatform },
    );
    t.same(keys, ["after"]);
  },
);

t.test("after all members were reverted, a mark from before makes every watcher relist", options, async (t) => {
  const images = await Images.take(t);
  const { cluster } = images;
  const exchange = (mark: Uint8Array) => cluster.member("m1").server.exchangeMark({ mark });
  const revisions = () => Promise.all(cluster.running.map(({ server }) => server.readBarrier()));
  await images.put("after");
  const { mark } = await exchange(emptyBytes);
  await images.stop(...names);
  await images.start(...names);
  t.match(await exchange(mark), { hasSkipped: false }, "a restart of all is no revert");
  t.same(await revisions(), [3, 3, 3]);

  await images.stop(...names);
  images.revert(...names);
  await images.start(...names);
  for (let i = 0; i < 10; i++) await images.put("overtaken");
  await images.seen();
  const compacted = Promise.withResolvers<number>();
  cluster
    .member("m2")
    .server.watch(
      { key: utf8("a"), rangeEnd: utf8("z"), startRevision: 4, prevKv: false, noPut: false, noDelete: false },
      { onEvents: () => true, onProgress: () => undefined, onCompacted: compacted.resolve, onStopped: () => undefined },
    );
  t.match(await exchange(mark), { hasSkipped: true });
  t.equal(await compacted.promise, 2e7);
  t.match(await exchange(mark), { hasSkipped: false }, "a mark works once");
  await images.put("later");
  await images.stop(...names);
  await images.start(...names);
  t.same(await revisions(), Array(3).fill(2e7 + 1), "it is durable");
  t.same(await Promise.all(["before", "after", "later"].map((key) => images.has("m3", key))), [true, false, true]);
});
