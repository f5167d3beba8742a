import { chmodSync, existsSync, mkdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { systemPlatform } from "@triarch/platform";
import { copyOf, liveFolderOf, LiveFiles, removeLiveFiles, WriteBehind } from "../src/index.ts";

const skip = process.platform !== "linux" && "needs Linux";

function filesOf(t: Test) {
  const disk = t.testdir();
  const live = liveFolderOf(systemPlatform, disk);
  rmSync(live, { recursive: true, force: true });
  t.teardown(() => rmSync(live, { recursive: true, force: true }));
  const store = (text: string, secondsFromNow: number) => {
    writeFileSync(join(disk, "a"), text);
    utimesSync(join(disk, "a"), 0, Date.now() / 1_000 + secondsFromNow);
  };
  return { disk, live, store, open: () => new LiveFiles(systemPlatform, disk, ["a"]) };
}

t.test("a process starts from tmpfs, unless that lacks the file or an earlier release has run", { skip }, async (t) => {
  const { store, open } = filesOf(t);
  t.equal(open().read("a"), "");
  store(copyOf("1"), 0);
  t.equal(open().read("a"), "1\n", "after a boot");
  open().write("a", "2");
  for (const [text, seconds, expected] of [
    [copyOf("1"), 60, "2"],
    ["", 60, "2"],
    ["3", -60, "2"],
    ["3", 60, "3"],
  ] as const) {
    store(text, seconds);
    t.equal(open().read("a"), expected, `${JSON.stringify(text)} at ${seconds} s`);
  }
});

t.test("a reader follows the writer, and keeps what it has read if the file disappears", { skip }, async (t) => {
  const { disk, live, store, open } = filesOf(t);
  store("1", 0);
  const [reader, writer] = [open(), open()];
  writer.write("a", "2");
  t.equal(reader.read("a"), "2");
  await removeLiveFiles(systemPlatform, disk);
  t.same([existsSync(live), reader.read("a")], [false, "2"]);
  writer.write("a", "3");
  t.equal(reader.read("a"), "3");
});

t.test("a folder that another user could write to is neither read nor written", { skip }, async (t) => {
  const { live, open } = filesOf(t);
  mkdirSync(live);
  chmodSync(live, 0o777);
  writeFileSync(join(live, "a"), "planted");
  t.equal(open().read("a"), "");
  t.throws(() => open().write("a", "1"), /is open to another user; remove it/);
});

t.test("requests during a write share one further write", async (t) => {
  const writes: (() => void)[] = [];
  const writer = new WriteBehind(() => new Promise((resolve) => writes.push(resolve)));
  const ended: number[] = [];
  const requests = [0, 1, 2].map((index) => writer.request().then(() => ended.push(index)));
  writes[0]!();
  await systemPlatform.timers.nextTurn();
  t.same([writes.length, ended], [2, [0]]);
  writes[1]!();
  await Promise.all(requests);
  t.equal(writes.length, 2);
});
