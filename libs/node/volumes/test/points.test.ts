// Points of real volumes under real writers.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { pointFolder, timesIn, whilePaused, type Home } from "../src/index.ts";
import { capturePoint, describeTree, freezerRoot, isolate, sh, signal, TestPool } from "./support/test-pool.ts";

const skip = isolate(import.meta.filename);
t.setTimeout(300_000);
const churn = (home: Home, seed: number) => [
  process.execPath,
  join(import.meta.dirname, "support/churn.ts"),
  home.data,
  `${seed}`,
];
const pointOf = (home: Home, atMs: number | undefined) => describeTree(join(pointFolder(home, atMs!), "data"));
const isFrozen = (cgroup: string) => readFileSync(join(cgroup, "cgroup.events"), "utf8").includes("frozen 1");
const hasStarted = (home: Home) => waitFor(async () => sh('ls "$1"', home.data) !== "");

t.test("a point is its volumes as they were in the pause, and later points leave it so", { skip }, async (t) => {
  const disk = await TestPool.create(t);
  const homes = [await disk.addVolume("one"), await disk.addVolume("two")];
  const seed = Number(process.env["SEED"] ?? 1);
  const cgroups = homes.map((home, index) => disk.startPod(churn(home, 2 * seed + index)).cgroup);
  for (const home of homes) await hasStarted(home);
  const expected = new Map<number | undefined, string[]>();
  let previousAtMs: number | undefined;
  for (let round = 0; round < Number(process.env["ROUNDS"] ?? 5); round++) {
    let truth: string[] = [];
    const volumes = homes.map((home) => ({ home, previousAtMs }));
    previousAtMs = await capturePoint(volumes, cgroups, () => (truth = homes.map(({ data }) => describeTree(data))));
    expected.set(previousAtMs, truth);
  }
  for (const [atMs, truth] of expected)
    t.same(
      homes.map((home) => pointOf(home, atMs)),
      truth,
      `seed ${seed}`,
    );
});

t.test(
  "owners, attributes, links, holes and odd names are kept, and an unchanged volume is not paused",
  { skip },
  async (t) => {
    const home = await (await TestPool.create(t)).addVolume("v");
    sh(
      `cd "$1"; mkdir -m 2750 d; chown 7:8 d .; echo x > d/f; chown 5 d/f; chmod 4711 d/f; ln d/f hard; ln -s /etc/passwd out
    mkfifo pipe; mknod null c 1 3; printf x > $'new\\nline'; printf y > $'\\xff\\xfe';
    truncate -s 64M sparse; head -c 2M /dev/urandom > big
    setfattr -n user.a -v 1 d d/f big`,
      home.data,
    );
    const first = await capturePoint([{ home, previousAtMs: undefined }], []);
    const before = describeTree(home.data);
    t.match(before, /user\.a[^]*user\.a[^]*user\.a/);
    t.equal(pointOf(home, first), before);
    t.equal(sh('stat -c %b "$1/data/sparse"', pointFolder(home, first!)), "0");
    t.equal(await capturePoint([{ home, previousAtMs: first }], [], () => t.fail("it was paused")), undefined);
    sh(
      `cd "$1"; setfattr -x user.a d; mv d e; echo more >> big; chown 3 big; chmod 4750 big; fallocate -p -o 4096 -l 65536 big`,
      home.data,
    );
    const second = await capturePoint([{ home, previousAtMs: first }], []);
    t.same([pointOf(home, first), pointOf(home, second)], [before, describeTree(home.data)]);
  },
);

t.test(
  "a folder that turns into a link during a capture brings nothing of another volume into a point",
  { skip },
  async (t) => {
    const disk = await TestPool.create(t);
    const [home, other] = [await disk.addVolume("tenant"), await disk.addVolume("other")];
    sh(
      'mkdir "$1/d"; for i in $(seq 300); do echo own > "$1/d/$i"; echo SECRET > "$2/$i"; done; ln -s "$2" "$1/link"',
      home.data,
      other.data,
    );
    const swap = `const fs = require("fs"); process.chdir(process.argv[1]);
    for (;;) { fs.renameSync("d", "t"); fs.renameSync("link", "d"); fs.renameSync("t", "link"); Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2); }`;
    const { cgroup } = disk.startPod([process.execPath, "-e", swap, home.data]);
    let previousAtMs: number | undefined;
    const leaked = () => sh('grep -rl SECRET "$1" 2>/dev/null | head -1', join(home.work, "capture"));
    for (let round = 0; round < 3; round++)
      previousAtMs =
        (await capturePoint([{ home, previousAtMs }], [cgroup], () => t.equal(leaked(), ""))) ?? previousAtMs;
    t.equal(sh('grep -rl SECRET "$1" | head -1', join(home.work, "points")), "");
  },
);

t.test("a power cut at any moment of a capture leaves only whole points", { skip }, async (t) => {
  const disk = await TestPool.create(t);
  const home = await disk.addVolume("v");
  const truths = new Set<string>();
  let previousAtMs: number | undefined;
  // The first round is not cut, and shows how long the steps after the pause take.
  let afterPauseMs = Infinity;
  for (const share of [Infinity, 0, 0.3, 0.6, 0.8, 0.9, 1, 1.1]) {
    const pod = disk.startPod(churn(home, 7));
    await hasStarted(home);
    const paused = Promise.withResolvers<number>();
    const done = capturePoint([{ home, previousAtMs }], [pod.cgroup], () => {
      truths.add(describeTree(home.data));
      paused.resolve(performance.now());
    });
    const pausedAtMs = await Promise.race([paused.promise, done.then(() => performance.now())]);
    if (share === Infinity) afterPauseMs = await done.then(() => performance.now() - pausedAtMs);
    else await platform.timers.sleep(share * afterPauseMs);
    sh('xfs_io -x -c shutdown "$1"', disk.pool.folder);
    const finishedAtMs = await done.catch(() => undefined);
    await pod.kill();
    await disk.remount();
    const times = await timesIn(platform, join(home.work, "points"), signal);
    t.ok(times.includes(finishedAtMs ?? previousAtMs!), "the last finished point is there");
    previousAtMs = times[0];
    t.ok(truths.has(pointOf(home, previousAtMs)), `the newest point is whole after a cut at ${share}`);
  }
});

t.test("a pause ends although its work hangs or its caller is killed, and holds up no kill", { skip }, async (t) => {
  const disk = await TestPool.create(t);
  const { cgroup, kill } = disk.startPod(["sleep", "600"]);
  const freezers = { root: freezerRoot, folders: [cgroup] };
  const hang = (paused: AbortSignal) => once(paused, "abort");
  await t.rejects(
    whilePaused(platform, freezers, hang, { signal, limitMs: 200 }),
    /could not be captured in a pause of 0.2 s/,
  );
  t.notOk(isFrozen(cgroup));

  const program = `
    import { systemPlatform } from "@triarch/platform"; import { whilePaused } from "@triarch/volumes";
    await whilePaused(systemPlatform, ${JSON.stringify(freezers)}, () => new Promise(() => console.log()), { signal: new AbortController().signal, limitMs: Number(process.argv[1]) })`;
  for (const [signalName, limitMs] of [
    ["SIGKILL", 600_000],
    ["SIGSTOP", 2_000],
  ] as const) {
    const caller = spawn(process.execPath, ["--input-type=module", "-e", program, `${limitMs}`], {
      cwd: import.meta.dirname,
      detached: true,
    });
    await once(caller.stdout, "data");
    process.kill(-caller.pid!, signalName);
    await waitFor(async () => !isFrozen(cgroup));
    caller.kill("SIGKILL");
    t.pass(`the pod runs again after ${signalName}`);
  }
  const killed = whilePaused(platform, freezers, kill, { signal, limitMs: 600_000 });
  await t.rejects(killed, /has ended during the pause/, "a paused pod can be killed, and then gives no point");
});
