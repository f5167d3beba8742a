// File calls that hang, in real helper processes. Opening a named pipe hangs until the test opens its other end.
import { existsSync } from "node:fs";
import { open, readFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { runCommand } from "@triarch/machine";
import { systemPlatform, type Platform } from "@triarch/platform";
import { FakeClock, waitFor } from "@triarch/test-support";
import { IsolatedFiles, type IsolatedFilesOptions, type PathUse } from "../src/volumes/isolation/isolated-files.ts";

const skip = process.platform === "linux" ? false : "needs Linux";
const patienceMs = 10_000;

async function withPipes(t: Test, count: number, bounds: Partial<IsolatedFilesOptions> = {}) {
  const folder = t.testdir({ healthy: "content" });
  const pipes = Array.from({ length: count }, (_, index) => join(folder, `pipe-${index}`));
  await runCommand("mkfifo", pipes, { platform: systemPlatform });
  const time = new FakeClock();
  const files = new IsolatedFiles(systemPlatform, { clock: time, timers: time, ...bounds });
  t.teardown(() => files.close());
  const helpers = new Set<number>();
  const begun: string[] = [];
  const read = (use: PathUse, then?: (platform: Platform) => Promise<unknown>): Promise<string> =>
    files
      .run(use, async (platform) => {
        begun.push(use.path);
        helpers.add(platform.process.pid);
        const content = await platform.files.readFile(use.path, "utf8");
        await then?.(platform);
        return content;
      })
      .catch((error: Error) => error.message);
  const healthy = (namespace?: string) => read({ path: join(folder, "healthy"), namespace });
  /** Lets the calls begin, and then the time pass. */
  const wait = async (delayMs: number): Promise<void> => {
    await time.pass(0);
    await time.pass(delayMs);
  };
  const respond = async (pipe: string): Promise<void> => (await open(pipe, "w")).close();
  return { folder, pipes, files, helpers, begun, read, healthy, wait, respond };
}

const hasEnded = (pid: number) =>
  waitFor(() => !existsSync(`/proc/${pid}`) || undefined, { what: "the helper has ended" });

t.test("calls that hang hold up neither other paths nor the kubelet's own calls", { skip }, async (t) => {
  const { folder, pipes, helpers, read, healthy, wait } = await withPipes(t, 6, { threadsPerHelper: 4 });
  const reads = pipes.map((path) => read({ path }));
  t.equal(await healthy(), "content");
  t.equal(await readFile(join(folder, "healthy"), "utf8"), "content");
  const [full = 0, second] = helpers;
  t.equal(helpers.size, 2, "a second helper takes what the first has no threads for");
  await wait(patienceMs);
  t.same(
    await Promise.all(reads),
    pipes.map((path) => `${path} does not respond; check the disk or the server behind it`),
  );
  await hasEnded(full);
  t.equal(await healthy(), "content");
  t.same([...helpers], [full, second]);
});

t.test(
  "a path has one overdue call, whose work goes no further, and is used again when it returns",
  { skip },
  async (t) => {
    const { folder, pipes, begun, read, wait, respond } = await withPipes(t, 1);
    const [path = ""] = pipes;
    const first = read({ path }, ({ files }) => files.mkdir(join(folder, "late")));
    await wait(patienceMs);
    t.match(await first, /does not respond/);
    t.match(await read({ path }), /does not respond/);
    t.equal(begun.length, 1);
    await respond(path);
    let again: Promise<string> | undefined;
    await waitFor(
      async () => {
        if (begun.length > 1) return true;
        again = read({ path });
        return undefined;
      },
      { what: "the path is tried again" },
    );
    await wait(1.5 * patienceMs);
    await respond(path);
    t.equal(await again, "", "a slow path got more time");
    t.notOk(existsSync(join(folder, "late")));
  },
);

t.test("a call that never returns is repeated at growing intervals", { skip }, async (t) => {
  const { pipes, begun, read, wait } = await withPipes(t, 1);
  const [path = ""] = pipes;
  for (let minute = 0; minute < 20; minute += 1) {
    const calls = begun.length;
    let isRefused = false;
    const result = read({ path }).finally(() => (isRefused = true));
    await waitFor(() => isRefused || begun.length > calls || undefined, { what: "the attempt is decided" });
    await wait(60_000);
    await result;
  }
  t.ok(begun.length >= 3 && begun.length <= 5, `${begun.length} calls`);
});

t.test("one namespace cannot take the calls of another", { skip }, async (t) => {
  const { pipes, begun, read, healthy, wait, respond } = await withPipes(t, 8, { inFlightMax: 8 });
  const reads = pipes.map((path) => read({ path, namespace: "greedy" }));
  await wait(patienceMs);
  t.equal((await Promise.all(reads)).filter((result) => result.includes("too many other volumes")).length, 4);
  t.equal(begun.length, 4);
  t.equal(await healthy("other"), "content");
  await respond(pipes[0] ?? "");
  await waitFor(async () => (await healthy("greedy")) === "content" || undefined, { what: "the call's place is free" });
});

t.test("a command that hangs is killed, and a deleted pod waits only the usual time", { skip }, async (t) => {
  const { files, wait } = await withPipes(t, 1);
  const deleted = new AbortController();
  const exit = Promise.withResolvers<unknown>();
  const use = { path: "/share", patienceMs: 600_000, signal: deleted.signal };
  const result = t.rejects(
    files.run(use, async ({ programs }) => {
      programs.spawn("sleep", ["60"]).once("close", (_code, signal) => exit.resolve(signal));
      await exit.promise;
    }),
    /does not respond/,
  );
  await wait(2 * patienceMs);
  deleted.abort();
  await wait(patienceMs);
  await result;
  t.equal(await exit.promise, "SIGKILL");
});

t.test("a helper that dies is replaced, and an idle one ends", { skip }, async (t) => {
  const { pipes, helpers, read, healthy, wait } = await withPipes(t, 1);
  const interrupted = read({ path: pipes[0] ?? "" });
  await healthy();
  for (const pid of helpers) process.kill(pid, "SIGKILL");
  t.match(await interrupted, /file helper failed: it exited with SIGKILL/);
  t.equal(await healthy(), "content");
  t.equal(helpers.size, 2);
  await wait(60_000);
  for (const pid of helpers) await hasEnded(pid);
});
