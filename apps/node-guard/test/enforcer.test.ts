// The watchdog is a plain file here, and the uptime is the test's.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { formatPodChoices, parsePermit, type Offer } from "@triarch/failover";
import { systemPlatform, type Platform } from "@triarch/platform";
import { createLogger } from "@triarch/telemetry";
import { Enforcer } from "../src/enforcer.ts";

const offer: Offer = {
  commitment: { rosterId: "r", generation: 1, witnessesNeeded: 1, leaseMs: 20_000, stopMs: 5_000, kept: [] },
  witnesses: [{ node: "n2", address: "127.0.0.1", port: 1, run: "a", since: 1 }],
};

/** A machine with one process in a fenced pod and one in another pod. */
function machineOf(t: Test) {
  const stateDir = t.testdir({
    watchdog: "",
    "pods.json": formatPodChoices(
      new Map([
        ["a-1", "fenced"],
        ["b-2", "other"],
      ]),
    ),
  });
  const [fenced, other] = [spawn("sleep", ["60"]), spawn("sleep", ["60"])] as const;
  t.teardown(() => [fenced, other].forEach((child) => child.kill("SIGKILL")));
  const files = new Map([
    [
      `/proc/${fenced.pid}/cgroup`,
      "0::/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-poda_1.slice/docker-1.scope\n",
    ],
    [`/proc/${other.pid}/cgroup`, "4:memory:/kubepods/podb-2/1\n"],
    ["/proc/sys/kernel/random/boot_id", "first"],
    ["/sys/class/watchdog/watchdog0/timeout", "10\n"],
    ["/sys/class/watchdog/watchdog0/nowayout", "0\n"],
  ]);
  const clock = { seconds: 100 };
  const platform = {
    ...systemPlatform,
    os: { ...systemPlatform.os, uptime: () => clock.seconds },
    files: { ...systemPlatform.files, readFileSync: (path: string) => files.get(path) ?? readFileSync(path, "utf8") },
    timers: { ...systemPlatform.timers, after: () => systemPlatform.timers.after(0, () => {}) },
  } as unknown as Platform;
  const logger = createLogger({ component: "test", levels: "silent" });
  return {
    fenced,
    other,
    files,
    clock,
    start: (device = "watchdog") =>
      new Enforcer(platform, { stateDir, watchdogDevice: join(stateDir, device), logger }),
    standing: () => parsePermit(readFileSync(join(stateDir, "permit.json"), "utf8"))?.standing,
    clearWatchdog: () => writeFileSync(join(stateDir, "watchdog"), ""),
    watchdog: () => readFileSync(join(stateDir, "watchdog"), "utf8"),
  };
}

function commit(enforcer: Enforcer): void {
  enforcer.withBond((bond) => bond.acknowledged(offer, enforcer.nowMs));
}

t.test("when the lease runs out, only the fenced pod is killed, and the watchdog is disarmed after it", async (t) => {
  const { start, clock, standing, watchdog, fenced, other, files } = machineOf(t);
  const enforcer = start();
  t.same([standing(), watchdog(), enforcer.stopMs], ["unknown", "", 15_000]);
  commit(enforcer);
  clock.seconds += 19.9;
  enforcer.withBond(() => undefined);
  t.match([standing(), watchdog()], ["committed", /^\.+$/]);
  const fed = watchdog();
  files.set(`/proc/${fenced.pid}/stat`, "1 (sleep) D 1");
  clock.seconds += 0.1;
  enforcer.withBond(() => undefined);
  t.same([standing(), watchdog()], ["lapsed", fed], "it is not fed while the process survives");
  t.same(await once(fenced, "exit"), [null, "SIGKILL"]);
  enforcer.withBond(() => undefined);
  t.same([watchdog(), other.signalCode], [`${fed}V`, null]);
});

t.test("a guard that starts again keeps the lease of its predecessor, but not after a reboot", async (t) => {
  const { start, clock, standing, fenced, files } = machineOf(t);
  commit(start());
  clock.seconds += 10;
  start().withBond((bond) => bond.runsEnded(offer.witnesses));
  t.equal(standing(), "committed", "it does not know the witnesses, so they cannot release it");
  clock.seconds += 10;
  start();
  t.equal(standing(), "lapsed");
  await once(fenced, "exit");
  files.set("/proc/sys/kernel/random/boot_id", "second");
  start();
  t.equal(standing(), "unknown");
});

t.test("a guard that exits stops the pods, unless the node was released", async (t) => {
  const { start, standing, watchdog, clearWatchdog, fenced } = machineOf(t);
  {
    await using enforcer = start();
    commit(enforcer);
    enforcer.withBond((bond) => bond.runsEnded(offer.witnesses));
  }
  t.match([standing(), watchdog(), fenced.signalCode], ["free", /V$/, null]);
  const exited = once(fenced, "exit");
  clearWatchdog();
  {
    await using enforcer = start();
    commit(enforcer);
  }
  t.same([standing(), await exited], ["lapsed", [null, "SIGKILL"]]);
  t.match(watchdog(), /^\.+V/, "the watchdog is disarmed once the process has exited");
});

t.test("a watchdog that is missing or cannot be disarmed is an obstacle", async (t) => {
  const { start, files } = machineOf(t);
  t.match(start("none").obstacle, /the watchdog .*none does not exist/);
  files.set("/sys/class/watchdog/watchdog0/nowayout", "1\n");
  t.match(start().obstacle, /cannot be disarmed/);
});

t.test("a watchdog without magic close is an obstacle", async (t) => {
  const { start, files } = machineOf(t);
  files.set("/sys/class/watchdog/watchdog0/options", "0x8180\n");
  t.equal(start().obstacle, undefined);
  files.set("/sys/class/watchdog/watchdog0/options", "0x8080\n");
  t.match(start().obstacle, /has no magic close/);
});

t.test("a guard disarms the watchdog that a killed one has left armed", async (t) => {
  const { start, clock, watchdog, fenced } = machineOf(t);
  commit(start());
  clock.seconds += 30;
  const enforcer = start();
  await once(fenced, "exit");
  enforcer.withBond(() => undefined);
  t.match(watchdog(), /^V/);
});
