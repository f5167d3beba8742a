// Members whose folders are replaced with earlier copies.
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { utf8 } from "@triarch/base";
import { readAbandonedMark, salvageMember } from "../src/index.ts";
import { LocalCluster, until } from "./local-cluster.ts";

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

  /** Waits until the running members have saved each other's current runs. */
  seen(): Promise<void> {
    const read = (name: string): string => readFileSync(this.#history(name), "utf8");
    const runOf = (name: string) => (JSON.parse(read(name)) as { runs: { id: string }[] }).runs.at(-1)?.id ?? "";
    const isSaved = (name: string): boolean => read(name).includes('"number":2');
    return until(async () =>
      names.every((name) => isSaved(name) && names.every((other) => read(other).includes(runOf(name)))),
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
    for (const name of names) rmSync(this.#history(name));
  }

  #history(name: string): string {
    return join(this.cluster.dir(name), "member/history.json");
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
  const salvaged = await salvageMember({ dataDir: cluster.dir("m3"), scratchDir: cluster.dir("scratch") });
  t.match(salvaged, { isReverted: true, damage: [/was reverted/] }, "a recovery does not count it as intact");
});

t.test("a leader's heartbeat is evidence too", options, async (t) => {
  const images = await Images.take(t);
  const { cluster } = images;
  const [follower = ""] = await cluster.followers();
  await images.put("after");
  await images.stop(follower);
  const history = readFileSync(join(cluster.dir(follower), "member/history.json"));
  images.revert(follower);
  // With its later runs, the handshake finds nothing, as with a leader of 0.4.0.
  const { runs } = JSON.parse(history.toString()) as { runs: object[] };
  const current = { formatVersion: 1, runs: [...runs, { number: 3, id: "later" }], spans: [] };
  writeFileSync(join(cluster.dir(follower), "member/history.json"), JSON.stringify(current));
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
  t.equal(readAbandonedMark(cluster.dir("m3")), undefined);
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
    await salvageMember({ dataDir: cluster.dir("m3"), scratchDir: cluster.dir("scratch"), inspect });
    t.same(keys, ["after"]);
  },
);
