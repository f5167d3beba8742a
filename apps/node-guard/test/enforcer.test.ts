// The watchdog is a plain file here, and the uptime is the test's.
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t, { type Test } from "tap";
import { formatPermit, formatPodChoices, parsePermit } from "@triarch/failover";
import { liveFolderOf, LiveFiles } from "@triarch/machine";
import { systemPlatform, type Platform } from "@triarch/platform";
import { createLogger } from "@triarch/telemetry";
import { Enforcer } from "../src/enforcer.ts";

const witness = { node: "n2", address: "127.0.0.1", port: 1, run: "a", since: 1 };

/** A machine with one process in a fenced pod and one in another pod. */
function machineOf(t: Test) {
  // The guard writes there in the background, so it is removed after the last flush.
  const stateDir = mkdtempSync(join(tmpdir(), "guard-"));
  const choices = new Map(Object.entries({ "a-1": "fenced", "b-2": "other" } as const));
  writeFileSync(join(stateDir, "pods.json"), formatPodChoices(choices));
  writeFileSync(join(stateDir, "watchdog"), "");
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
  const { timers } = systemPlatform;
  const platform = {
    ...systemPlatform,
    os: { ...systemPlatform.os, uptime: () => clock.seconds },
    files: { ...systemPlatform.files, readFileSync: (path: string) => files.get(path) ?? readFileSync(path, "utf8") },
    // The enforcer's ticks are the test's calls. The wait for the disk takes a second.
    timers: {
      ...systemPlatform.timers,
      after: (ms: number, run: () => void) => timers.after(ms, ms === 1_000 ? run : () => {}).unref(),
    },
  } as unknown as Platform;
  const logger = createLogger({ component: "test", levels: "silent" }, { platform: systemPlatform });
  const live = () => new LiveFiles(platform, stateDir, ["permit.json", "pods.json"]);
  const disk = { blockingCalls: [] as string[] };
  const liveFolder = liveFolderOf(platform, stateDir);
  const started: Enforcer[] = [];
  const reboot = async () => {
    await Promise.all(started.map((enforcer) => enforcer.flush()));
    files.set("/proc/sys/kernel/random/boot_id", "second");
    const nextFolder = liveFolderOf(platform, stateDir);
    t.teardown(() => rmSync(nextFolder, { recursive: true, force: true }));
  };
  t.teardown(async () => {
    await Promise.all(started.map((enforcer) => enforcer.flush()));
    for (const folder of [liveFolder, stateDir]) rmSync(folder, { recursive: true, force: true });
  });
  /** From now on an asynchronous call to the state folder never returns, and a synchronous one is noted. */
  const stallDisk = () => {
    for (const [name, call] of Object.entries(platform.files) as [string, (...args: unknown[]) => unknown][]) {
      const stalled = (path: unknown, ...rest: unknown[]) => {
        if (!String(path).startsWith(stateDir) || String(path).endsWith("watchdog")) return call(path, ...rest);
        if (!name.endsWith("Sync")) return new Promise(() => undefined);
        disk.blockingCalls.push(`${name} ${String(path)}`);
        return call(path, ...rest);
      };
      Object.assign(platform.files, { [name]: stalled });
    }
    return disk.blockingCalls;
  };
  return {
    stateDir,
    reboot,
    stallDisk,
    fenced,
    other,
    files,
    clock,
    unfence: () => live().write("pods.json", formatPodChoices(new Map())),
    fillDisk: () => {
      const { writeFile } = systemPlatform.files;
      const full = (path: string, text: string) =>
        text === "" ? writeFile(path, text) : Promise.reject(new Error("ENOSPC"));
      Object.assign(platform.files, { writeFile: full });
    },
    start: (device = "watchdog") => {
      const options = { nodeName: "n1", leaseMs: 20_000, stateDir, watchdogDevice: join(stateDir, device), logger };
      started.push(new Enforcer(platform, options));
      return started.at(-1)!;
    },
    standing: () => parsePermit(live().read("permit.json"))?.standing,
    clearWatchdog: () => writeFileSync(join(stateDir, "watchdog"), ""),
    watchdog: () => readFileSync(join(stateDir, "watchdog"), "utf8"),
  };
}

function renew(enforcer: Enforcer): void {
  enforcer.use((protocol) => protocol.compose({ ...enforcer.facts, port: 1 }));
  enforcer.use((protocol) => protocol.acknowledged());
}

/** The witness responds to every call that is due. */
function respond(enforcer: Enforcer): void {
  enforcer.use((protocol) => {
    for (const call of protocol.takeCalls(enforcer)) protocol.responded(call, { ...witness, isReleased: true });
  });
}

function commit(enforcer: Enforcer): Enforcer {
  renew(enforcer);
  enforcer.use((protocol) => {
    const witnesses = [witness, { ...witness, node: "n1", run: protocol.memory.run }];
    protocol.follow({ id: "r", generation: 1, nodeCount: 2, witnesses });
    protocol.serve(witness.node, { kind: "visit" });
  });
  respond(enforcer);
  renew(enforcer);
  return enforcer;
}

async function reachesState({ pid }: ChildProcess, state: "S" | "T"): Promise<boolean> {
  for (let polls = 0; polls < 500; polls++, await delay(10))
    if (readFileSync(`/proc/${pid}/stat`, "utf8").includes(`) ${state} `)) return true;
  return false;
}

t.test("when the lease runs out, only the fenced pod is killed, and the watchdog is disarmed after it", async (t) => {
  const { start, clock, standing, watchdog, fenced, other, files } = machineOf(t);
  const enforcer = start();
  t.same([standing(), watchdog(), enforcer.facts.stopMs], ["unknown", "", 15_000]);
  commit(enforcer);
  clock.seconds += 19.9;
  enforcer.use(() => undefined);
  t.match([standing(), watchdog()], ["committed", /^\.+$/]);
  const fed = watchdog();
  files.set(`/proc/${fenced.pid}/stat`, "1 (sleep) D 1");
  clock.seconds += 0.1;
  enforcer.use(() => undefined);
  t.same([standing(), watchdog()], ["lapsed", fed], "it is not fed while the process survives");
  t.same(await once(fenced, "exit"), [null, "SIGKILL"]);
  enforcer.use(() => undefined);
  t.same([watchdog(), other.signalCode], [`${fed}V`, null]);
});

t.test("a guard that starts again keeps the lease of its predecessor, but not after a reboot", async (t) => {
  const { start, clock, standing, fenced, reboot } = machineOf(t);
  commit(start());
  clock.seconds += 10;
  respond(start());
  t.equal(standing(), "committed", "without its memory, the witnesses cannot release it");
  clock.seconds += 10;
  start();
  t.same([standing(), await reachesState(fenced, "T")], ["lapsed", true], "the pod is suspended at once");
  const last = start();
  clock.seconds += 15;
  last.use(() => undefined);
  await once(fenced, "exit");
  await reboot();
  start();
  t.equal(standing(), "unknown");
});

t.test("a guard that exits stops the pods, unless the node was released", async (t) => {
  const { start, clock, standing, watchdog, clearWatchdog, fenced } = machineOf(t);
  {
    await using enforcer = start();
    commit(enforcer);
    clock.seconds += 8;
    respond(enforcer);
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
  t.match(start("none").facts.obstacle, /the watchdog .*none does not exist/);
  files.set("/sys/class/watchdog/watchdog0/nowayout", "1\n");
  t.match(start().facts.obstacle, /cannot be disarmed/);
});

t.test("a watchdog without magic close is an obstacle", async (t) => {
  const { start, files } = machineOf(t);
  files.set("/sys/class/watchdog/watchdog0/options", "0x8180\n");
  t.equal(start().facts.obstacle, undefined);
  files.set("/sys/class/watchdog/watchdog0/options", "0x8080\n");
  t.match(start().facts.obstacle, /has no magic close/);
});

t.test("a guard disarms the watchdog that a killed one has left armed", async (t) => {
  const { start, clock, watchdog, fenced } = machineOf(t);
  commit(start());
  clock.seconds += 30;
  const enforcer = start();
  await reachesState(fenced, "T");
  enforcer.use(() => undefined);
  t.match(watchdog(), /^V/);
});

t.test("a suspended pod is resumed after a renewal, and killed after a verdict", async (t) => {
  const { start, clock, fenced } = machineOf(t);
  const crashAndFind = async (record: object) => {
    clock.seconds += 30;
    const enforcer = start();
    t.ok(await reachesState(fenced, "T"));
    enforcer.use((protocol) => protocol.found({ node: "n1", renewal: protocol.permit.renewal!, port: 1, ...record }));
    commit(enforcer);
  };
  commit(start());
  await crashAndFind({});
  t.ok(await reachesState(fenced, "S"));
  await crashAndFind({ verdict: { kind: "fenced" } });
  t.same(await once(fenced, "exit"), [null, "SIGKILL"]);
});

t.test("a guard that restarts during an outage can still be released", async (t) => {
  const { start, clock, standing } = machineOf(t);
  commit(start()).saveMemory();
  clock.seconds += 10;
  respond(start());
  t.equal(standing(), "free");
});

t.test("a release that a full disk cannot store ends the run at the next boot", async (t) => {
  const { start, fillDisk, reboot } = machineOf(t);
  const enforcer = commit(start());
  const { run } = enforcer.use(({ memory }) => memory);
  const release = async (id: string) => {
    enforcer.use((protocol) => protocol.serve("n2", { kind: "release", run, ids: [id] }));
    enforcer.saveMemory();
    await enforcer.flush();
    return start().use(({ memory }) => memory);
  };
  t.match(await release("x"), { run, released: [["n2", "x"]] });
  fillDisk();
  t.equal((await release("y")).run, run, "a restart finds it on tmpfs");
  t.ok(await enforcer.isMemoryDurable());
  await reboot();
  t.not(
    start().use(({ memory }) => memory.run),
    run,
  );
});

t.test("a release survives a reboot", async (t) => {
  const { start, reboot } = machineOf(t);
  const enforcer = commit(start());
  const { run } = enforcer.use(({ memory }) => memory);
  enforcer.use((protocol) => protocol.serve("n2", { kind: "release", run, ids: ["x"] }));
  enforcer.saveMemory();
  await reboot();
  t.match(
    start().use(({ memory }) => memory),
    { run, released: [["n2", "x"]] },
  );
});

t.test("a guard whose disk hangs renews, declines to release, and kills in time", async (t) => {
  const { start, clock, standing, stallDisk, fenced } = machineOf(t);
  const enforcer = commit(start());
  await enforcer.flush();
  const blockingCalls = stallDisk();
  clock.seconds += 15;
  renew(enforcer);
  enforcer.use((protocol) => protocol.serve("n2", { kind: "release", run: protocol.memory.run, ids: ["x"] }));
  enforcer.saveMemory();
  t.notOk(await enforcer.isMemoryDurable());
  clock.seconds += 15;
  t.equal(
    enforcer.use(({ duty }) => duty),
    "none",
  );
  clock.seconds += 5;
  enforcer.use(() => undefined);
  t.same([await once(fenced, "exit"), blockingCalls], [[null, "SIGKILL"], []]);
  t.equal(standing(), "lapsed", "the kubelet learns of it");
});

t.test("a guard takes over the lease of 0.5.0, also after a roll-back", async (t) => {
  const { start, clock, standing, stateDir } = machineOf(t);
  const [file, untilMs] = [join(stateDir, "permit.json"), 1_000 * clock.seconds + 5_000];
  for (const upgrade of ["first", "second"]) {
    // File times are coarse.
    await delay(20);
    writeFileSync(file, formatPermit({ bootId: "first", standing: "committed", untilMs }));
    const enforcer = start();
    t.match(
      enforcer.use(({ permit }) => permit),
      { standing: "committed", untilMs },
      upgrade,
    );
    renew(enforcer);
    await enforcer.flush();
    const copy = readFileSync(file, "utf8");
    t.same([standing(), parsePermit(copy)?.standing, copy.length], ["free", "free", 256], "0.5.0 can read the copy");
  }
});

t.test("a pod that stops being fenced while it is suspended is resumed", async (t) => {
  const { start, clock, fenced, unfence } = machineOf(t);
  commit(start());
  clock.seconds += 30;
  const enforcer = start();
  await reachesState(fenced, "T");
  unfence();
  await enforcer.endLease();
  t.ok(await reachesState(fenced, "S"));
});
