// The lab's own promises, without triarch.
import { existsSync, readFileSync } from "node:fs";
import t from "tap";
import { SystemdLab, needsLab, type Disk, type SystemdMachine } from "@triarch/lab";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { startProgram } from "../support/command.ts";
import { until } from "../support/until.ts";

const timeout = 900_000;
const options = { timeout, skip: await needsLab() };

async function reaches(from: SystemdMachine, address: string): Promise<boolean> {
  return (await from.attempt(`busybox ping -c 1 -W 1 ${address}`)).exitCode === 0;
}

t.setTimeout(timeout);

t.test("a machine", options, async (t) => {
  await using lab = await SystemdLab.create({ network: "routed" });
  const first = await lab.addMachine({ name: "first", address: "192.0.2.11", runtime: "docker" });
  const prepare = (disk: Disk) => disk.addStallableVolume("data", "64m");
  const second = await lab.addMachine({
    name: "second",
    address: "192.0.2.12",
    runtime: "docker",
    canStall: true,
    prepare,
  });
  const returns = () => until("a ping", 30_000, async () => (await reaches(second, first.address)) || undefined);

  await t.test("boots systemd and a current Docker, on two networks", { timeout }, async (t) => {
    t.equal(await first.run("hostname; systemctl is-system-running --wait"), "first\nrunning");
    const engine = await first.run("docker info --format '{{.ServerVersion}} {{.CgroupDriver}} v{{.CgroupVersion}}'");
    t.ok(Number.parseInt(engine) >= 28, engine);
    t.match(engine, "systemd v2");
    t.match(await first.run("ip -4 address show eth0; ip route show default"), /mtu 1280.*\/32 .*default .* eth1/s);
    t.ok(await returns());
    t.ok(await reaches(second, first.publicAddress));
  });

  await t.test("has no access to the outer machine's settings and devices", { timeout }, async (t) => {
    t.equal(
      await first.run("find /proc/sys/vm /sys/kernel/mm -type f -writable; find /dev -type b -o -name 'watchdog*'"),
      "",
    );
    t.notMatch(await first.run("setpriv --dump"), /sys_time|sys_module/);
    t.notMatch(readFileSync("/proc/mounts", "utf8"), lab.folder);
  });

  await t.test("is silent while it is paused or unplugged", { timeout }, async (t) => {
    await first.pause();
    t.notOk(await reaches(second, first.address));
    await first.resume();
    t.ok(await returns());
    await first.unplug();
    t.notOk(await reaches(second, first.publicAddress));
    await first.plug();
    t.ok(await returns());
  });

  await t.test("has writes that wait while a volume is stalled, or all are", { timeout }, async (t) => {
    const write = async (path: string) => {
      await second.run(`(echo text > ${path}) &> /dev/null &
        until grep -qs 'sb_start_write\\|percpu_rwsem' /proc/$!/wchan || [ -s ${path} ]; do sleep 0.05; done`);
      return existsSync(second.disk.path(path));
    };
    await second.disk.stall("data/folder");
    t.strictSame([await write("data/one"), await write("two")], [false, true]);
    await second.disk.stall();
    t.equal(await write("three"), false);
    await second.disk.resume();
    t.equal(
      await second.run("until [ -s data/one -a -s three ]; do sleep 0.05; done; cat data/one three"),
      "text\ntext",
    );
  });

  await t.test("keeps only its disk through a reboot, and goes back to an image", { timeout }, async (t) => {
    const bootId = () => first.run("cat /proc/sys/kernel/random/boot_id");
    const notes = () => first.run("grep -sh . note /usr/note /run/note || true");
    const before = await bootId();
    await first.run("echo old | tee note /usr/note");
    await first.saveImage();
    await first.run("echo new | tee note /usr/note /run/note");
    const session = first.attempt("sleep 600");
    await first.reboot();
    t.not((await session).exitCode, 0, "a command ends with its machine");
    t.not(await bootId(), before);
    t.equal(await notes(), "new\nnew");
    await first.revert();
    t.equal(await notes(), "old\nold");
    t.ok(await returns());
  });
});

t.test("machines with loop devices", options, async (t) => {
  await using lab = await SystemdLab.create();
  const add = (name: string, address: string) => lab.addMachine({ name, address, hasLoopDevices: true });
  const [first, second] = [await add("first", "192.0.2.11"), await add("second", "192.0.2.12")];
  const mount = "mount -o loop image /mnt";
  for (const machine of [first, second]) {
    await runCommand("mkfs.ext4", ["-q", machine.disk.path("image"), "16m"], { platform });
    await machine.run(`${mount}; hostname > /mnt/synced; sync /mnt/synced /mnt`);
  }
  t.equal(await first.run("cat /mnt/synced"), "first", "a file of the same path is not mistaken for its own");
  const devices = async (machine: SystemdMachine) => (await machine.run("stat -c %r /dev/loop*")).split("\n");
  t.equal(new Set([...(await devices(first)), ...(await devices(second))]).size, 8, "each has four, and no control");
  t.equal(await first.run("losetup --list --noheadings | wc -l"), "1", "it sees no others");
  await first.run("echo text > /mnt/unsynced");
  await first.cutPower();
  const attached = await runCommand("losetup", ["--associated", first.disk.path("image")], { platform });
  t.equal(attached.trim(), "", "a power cut detaches them");
  await first.powerOn();
  t.equal(await first.run(`${mount}; cat /mnt/*synced`), "first", "and loses unsynced data");
  t.equal(await second.run("touch /mnt/other; cat /mnt/synced"), "second");
});

t.test("a lab is removed when its owner is killed, also during a stall", options, async (t) => {
  const program = `const lab = await (await import("@triarch/lab")).SystemdLab.create();
    const machine = await lab.addMachine({ name: "left", address: "192.0.2.11", canStall: true, hasLoopDevices: true });
    const device = await machine.run("truncate -s 1m image; losetup --find image; realpath /sys/block/loop0");
    await machine.disk.stall();
    await machine.run("touch file &> /dev/null &");
    console.log(JSON.stringify([lab.folder, machine.cgroup.folder, device]));`;
  const owner = startProgram(process.execPath, ["--input-type=module", "--eval", program], {
    cwd: import.meta.dirname,
  });
  t.teardown(() => owner.signal("SIGKILL"));
  await owner.waitForOutput("]\n", timeout);
  const folders = JSON.parse(owner.output()) as string[];
  t.ok(folders.every(existsSync));
  owner.signal("SIGKILL");
  t.ok(await until("its removal", 60_000, async () => !folders.some(existsSync) || undefined));
  const isAttached = async () => (await runCommand("losetup", ["--list"], { platform })).includes(String(folders[0]));
  t.ok(await until("the release of its loop devices", 60_000, async () => !(await isAttached()) || undefined));
});
