import { constants } from "node:fs";
import t from "tap";
import type { Files } from "@triarch/platform";
import { Machine, outcomeOf } from "./support.ts";

/** @returns every state of /data that a power cut leaves after `change`, as "name=content" for each file */
async function statesAfter(change: (files: Files, machine: Machine) => Promise<unknown>): Promise<string[]> {
  const states = new Set<string>();
  for (let seed = 1; seed <= 80; seed++) {
    const machine = new Machine(seed);
    const { disk } = machine;
    const { files, task } = machine.start("/data");
    disk.writeText("/data/f", "old");
    await machine.run(change(files, machine));
    task.end();
    disk.powerCut();
    states.add(
      disk
        .list("/data")
        .map((name) => `${name}=${disk.readText(`/data/${name}`)}`)
        .join(" "),
    );
  }
  return [...states].sort();
}

t.test("a power cut loses only what was not synced", async (t) => {
  t.same(await statesAfter((files) => files.appendFile("f", "12")), ["f=old", "f=old1", "f=old12"]);
  t.same(await statesAfter((files) => files.writeFile("f", "12")), ["f=", "f=1", "f=12", "f=old"]);
  t.same(await statesAfter((files) => files.writeFile("f", "12", { flag: "r+" })), ["f=12d", "f=old"]);
  t.same(await statesAfter((files) => files.writeFile("f", "12", { flush: true })), ["f=12"]);
  const replace = async (files: Files): Promise<void> => {
    await files.writeFile("g", "new", { flush: true });
    await files.rename("g", "f");
    await files.unlink("f");
  };
  t.same(await statesAfter(replace), ["", "f=new", "f=old g=new"]);
  const writeBack = async (files: Files, machine: Machine): Promise<void> => {
    files.writeFileSync("g", "new");
    machine.simulation.events.add(30_000, () => undefined);
  };
  t.same(await statesAfter(writeBack), ["f=old g=new"]);
});

t.test("a full volume takes a part of a write, and a deleted file's space returns when it is closed", async (t) => {
  const machine = new Machine();
  const volume = machine.disk.createVolume(8192);
  machine.disk.mount("/data", volume);
  const { files, descriptors } = machine.start();
  const fd = await machine.run(descriptors.open("/data/f", constants.O_RDWR | constants.O_CREAT, 0o600));
  t.equal(await machine.run(descriptors.write(fd, Buffer.alloc(10_000), 0)), 8192);
  t.equal(await machine.run(outcomeOf(files.writeFile("/data/g", "x"))), "ENOSPC");
  t.equal(await machine.run(outcomeOf(files.rename("/data/f", "/tmp/f"))), "EXDEV");
  machine.disk.remove("/data/f");
  t.equal((await machine.run(files.statfs("/data"))).bavail, 0);
  await machine.run(descriptors.close(fd));
  t.equal(volume.usedBytes, 0);
});

t.test("an open file outlives the unmounting of its volume", async (t) => {
  const machine = new Machine();
  const { disk } = machine;
  const volume = disk.createVolume(2 ** 20);
  disk.mount("/my data", volume);
  const { files, table } = machine.start();
  const fd = files.openSync("/my data/log", "a");
  const write = table.writerOf(fd);
  files.closeSync(fd);
  t.match(disk.readText("/proc/self/mountinfo"), " / /my\\040data ");
  disk.unmount("/my data");
  write("line");
  t.same(disk.list("/my data"), []);
  t.notMatch(disk.readText("/proc/mounts"), "data");
  disk.mount("/my data", volume);
  t.equal(disk.readText("/my data/log"), "line");
});

t.test("a generated file and its parents exist until it is removed", async (t) => {
  const machine = new Machine();
  const { files } = machine.start();
  machine.disk.generate("/proc/7/stat", () => "7 (node)");
  t.equal(files.readFileSync("/proc/7/stat", "utf8"), "7 (node)");
  t.throws(() => files.writeFileSync("/proc/7/stat", ""), { code: "EACCES" });
  machine.disk.generate("/proc/7/stat", undefined);
  t.notOk(files.existsSync("/proc/7"));
});

t.test("a task that ends inside writeFile leaves an empty file, and changes nothing more", async (t) => {
  const machine = new Machine();
  const { files, task } = machine.start();
  const settled: unknown[] = [];
  machine.disk.writeText("/f", "old");
  void outcomeOf(files.writeFile("/f", "new")).then((outcome) => settled.push(outcome));
  machine.simulation.events.runNext();
  task.end();
  void outcomeOf(files.unlink("/f")).then((outcome) => settled.push(outcome));
  t.throws(() => files.rmSync("/f"));
  await machine.drain();
  t.same([machine.disk.readText("/f"), settled], ["", []]);
});

t.test("a frozen task's operations and watch events wait for the thaw", async (t) => {
  const machine = new Machine();
  const { files, task, output } = machine.start();
  files.watch("/tmp", { persistent: false }, (event, name) => files.writeSync(1, `${event} ${name}`));
  const created = files.mkdir("/made");
  task.freeze();
  machine.disk.writeText("/tmp/f", "text");
  await machine.wait(1000);
  t.same([files.existsSync("/made"), output], [false, []]);
  task.thaw();
  await machine.run(created);
  t.same([files.existsSync("/made"), output], [true, ["out rename f", "out change f"]]);
});
