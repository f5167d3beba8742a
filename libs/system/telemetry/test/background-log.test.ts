import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { BackgroundLog } from "../src/index.ts";

/** Each outcome is the most bytes that a write takes, the code of its error, or a promise that it waits for. */
function logWith(outcomes: (number | string | Promise<void>)[]) {
  const written: Uint8Array[] = [];
  const write = async (_fd: number, bytes: Uint8Array) => {
    const outcome = (await outcomes.shift()) ?? bytes.length;
    if (typeof outcome === "string") throw Object.assign(new Error(outcome), { code: outcome });
    written.push(bytes.subarray(0, outcome));
    return { bytesWritten: outcome };
  };
  const log = new BackgroundLog({ ...systemPlatform, files: { ...systemPlatform.files, write } }, 2);
  return { log, lines: () => log.flush().then(() => Buffer.concat(written).toString().trim().split("\n")) };
}

t.test("lines stay in order through short writes and a pipe that is full for a moment", async (t) => {
  const { log, lines } = logWith([3, "EAGAIN", 1]);
  for (const line of ["größer\n", "second\n", "third\n"]) log.write(line);
  t.same(await lines(), ["größer", "second", "third"]);
});

t.test("a full disk costs only the lines of that write", async (t) => {
  const { log, lines } = logWith(["ENOSPC"]);
  for (const line of ["first\n", "second\n"]) log.write(line);
  t.same(await lines(), ["second"]);
});

t.test("while the disk hangs, a megabyte waits and the rest is counted", async (t) => {
  const stall = Promise.withResolvers<void>();
  const { log, lines } = logWith([stall.promise]);
  for (let count = 0; count < 1_030; count++) log.write(`${"x".repeat(1_023)}\n`);
  stall.resolve();
  const all = await lines();
  t.equal(all.length, 1 + 1_024 + 1);
  t.match(JSON.parse(all.at(-1)!), { level: "warn", count: 5, msg: /dropped log lines/ });
});
