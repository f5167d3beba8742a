// test/lab/node-failover.long.ts has the real systemd.
import t from "tap";
import { silentLogger } from "@triarch/telemetry";
import { Supervisor, SupervisorClient, supervisorPaths } from "../src/index.ts";
import { LastingMachine, paths, specWith } from "./lasting-machine.ts";

const [first, second] = [specWith("a"), specWith("b")];

for (const hasSystemd of [false, true]) {
  const mode = hasSystemd ? "in a unit" : "as a child";

  t.test(`${mode}, it is adopted, and replaced without SIGTERM for other flags or another version`, async (t) => {
    const machine = new LastingMachine({ hasSystemd });
    await machine.supervise((lasting) => lasting.run(first));
    await machine.supervise(async (lasting) => {
      await lasting.run(first);
      t.match(lasting.status, { pid: machine.livePids[0], state: "running", restarts: 0 });
      await lasting.leave();
    });
    t.same(machine.events, ["start a"]);
    await machine.supervise((lasting) => lasting.run(second));
    await machine.supervise((lasting) => lasting.run(second), "1.1.0");
    t.same(machine.events, ["start a", "start b", "start b"]);
    t.equal(machine.livePids.length, 1);
  });

  t.test(`${mode}, a replacement disarms the watchdog that it has open, and a crash does not`, async (t) => {
    const machine = new LastingMachine({ hasSystemd });
    await machine.supervise(async (lasting, { files, process, timers }) => {
      // Every run has the device open.
      const { writeFileSync } = files;
      const written: unknown[] = [];
      const record = (path: string, ...rest: [string, object]) =>
        path.startsWith("/dev/") ? written.push(path, rest[0]) : writeFileSync(path, ...rest);
      Object.assign(files, {
        readdir: async () => ["20"],
        readlink: async () => "/dev/watchdog1",
        writeFileSync: record,
      });
      await lasting.run(first).then(() => timers.sleep(5_000));
      process.kill(lasting.status.pid ?? NaN, "SIGKILL");
      await timers.sleep(5_000);
      t.same(written, []);
      await lasting.run(second);
      t.same(written, ["/dev/watchdog1", "V"]);
    });
    t.same(machine.events, ["start a", "start a", "start b"]);
  });

  t.test(`${mode}, an adopted one is restarted when it dies or hangs, unless it is held`, async (t) => {
    const machine = new LastingMachine({ hasSystemd });
    await machine.supervise((lasting) => lasting.run(first));
    await machine.supervise(async (lasting, { process, timers }) => {
      await lasting.run(first);
      for (const signal of ["SIGKILL", "SIGSTOP"]) {
        process.kill(lasting.status.pid ?? NaN, signal);
        await timers.sleep(60_000);
      }
      t.match(lasting.status, { state: "running", restarts: 2, lastExit: /without a response/ });
      lasting.hold();
      lasting.kill();
      await timers.sleep(5_000);
      t.same([lasting.status.state, machine.livePids], ["held", []]);
      lasting.start();
    });
    t.same(machine.events, Array(4).fill("start a"));
  });

  t.test(`${mode}, a stop waits until the program handles SIGTERM`, async (t) => {
    const machine = new LastingMachine({ hasSystemd });
    await machine.supervise((lasting) => lasting.run(first).then(() => lasting.stop()));
    await machine.supervise(async ({ placement }) => t.notOk(placement.isInherited));
    t.same([machine.events, machine.livePids], [["start a", "SIGTERM"], []]);
  });

  t.test(`${mode}, only a shutdown of its own directory ends one that a killed supervisor left`, async (t) => {
    const machine = new LastingMachine({ hasSystemd });
    await machine.supervise(async (process, platform) => {
      const lasting = { process, end: () => process.stop() };
      const supervisor = new Supervisor(
        { paths, lasting, logger: silentLogger, logSizeBytesMax: () => 1e6 },
        { platform },
      );
      await supervisor.open();
      supervisor.add(first);
    });
    await machine.supervise(async (_lasting, platform) => {
      const client = new SupervisorClient(paths, { platform });
      await client.stopLeftOvers();
      await platform.files.cp("/data/run/lasting.json", "/copy/run/lasting.json");
      await new SupervisorClient(supervisorPaths("/copy"), { platform }).shutDown();
      t.match(await client.liveProcesses(), [{ name: "guard" }]);
      await client.shutDown();
    });
    t.same([machine.events, machine.livePids], [["start a", "SIGTERM"], []]);
  });
}

t.test("it runs as a child if the unit cannot be created", async (t) => {
  const machine = new LastingMachine({ hasSystemd: true });
  machine.computer.programs.delete("systemd-run");
  await machine.supervise((lasting) => lasting.run(first).then(() => t.equal(lasting.status.unit, undefined)));
  t.match(machine.said, [/cannot create guard.service, so guard runs as a child/]);
  t.same(machine.events, ["start a"]);
});

t.test("no second one starts while systemd does not respond", async (t) => {
  const machine = new LastingMachine({ hasSystemd: true });
  await machine.supervise((lasting) => lasting.run(first));
  machine.computer.programs.delete("systemctl");
  await machine.supervise((lasting) => lasting.run(first));
  t.match(machine.said, [/cannot start guard; retrying/]);
  t.same(machine.events, ["start a"]);
});
