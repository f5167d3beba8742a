import { appendFile, readdir, stat, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import t from "tap";
import { defaultLogLimits, type LogOptions } from "@triarch/cri";
import { rotateLog } from "../src/logs/log-files.ts";
import { LogDecoder } from "../src/logs/log-lines.ts";
import { logStream } from "../src/logs/log-reader.ts";

const line = (second: number, content: string, kind = "stdout F"): string =>
  `2026-01-01T00:00:0${second}.123456789Z ${kind} ${content}\n`;
const logBytesMax = defaultLogLimits.fileBytesMax;
const plain = { follow: false, timestamps: false };

t.test("options apply across the rotated and the current file", async (t) => {
  const folder = t.testdir({
    "0.log.1": line(1, "one") + "damaged\n" + line(2, "", "stderr F"),
    "0.log": line(3, "thr", "stdout P") + line(3, "ee") + line(4, "four") + "2026-01-01T00:00:05Z stdout F unfini",
  });
  const read = (options: Partial<LogOptions>) =>
    text(logStream(join(folder, "0.log"), { ...plain, ...options }, async () => false));
  t.equal(await read({}), "one\n\nthree\nfour\n");
  t.equal(await read({ stream: "stderr" }), "\n");
  const tails = await Promise.all([0, 1, 3, 4, 99].map((tailLines) => read({ tailLines })));
  t.same(tails, ["", "four\n", "three\nfour\n", "\nthree\nfour\n", "one\n\nthree\nfour\n"]);
  t.equal(
    await read({ sinceMs: Date.parse("2026-01-01T00:00:03Z"), timestamps: true }),
    "2026-01-01T00:00:03.123456789Z three\n2026-01-01T00:00:04.123456789Z four\n",
  );
});

t.test("the output does not depend on where a chunk ends, and no chunk is changed", async (t) => {
  const damaged = "\n \nx stdout\nx stdout F\nx stdin F a\n";
  const log =
    line(1, "a b", "stdout P") + line(2, "") + damaged + line(3, "c", "stderr F") + line(4, "d", "stdout F:x");
  const bytes = Buffer.from(log);
  for (let cut = 0; cut <= bytes.length; cut++) {
    const decoder = new LogDecoder({ follow: false, timestamps: true });
    const output = [bytes.subarray(0, cut), bytes.subarray(cut)].map((chunk) => decoder.push(chunk)).join("");
    t.equal(output.replaceAll(/\S+:0(\d)\.\d+Z/g, "$1"), "1 a b\n3 c\n4 d\n");
  }
  t.equal(bytes.toString(), log);
});

t.test("a follower loses nothing at a rotation or an exit", async (t) => {
  const file = join(t.testdir({ "0.log": line(1, "one") }), "0.log");
  const steps = [
    async () => {
      await appendFile(file, line(2, "x".repeat(logBytesMax)));
      await rotateLog(file, async () => {
        await appendFile(`${file}.1`, line(3, "late"));
        await writeFile(file, line(4, "new"));
      });
      return true;
    },
    () => appendFile(file, line(5, "last")).then(() => false),
  ];
  const output = await text(
    logStream(file, { ...plain, follow: true }, async () => (await steps.shift()?.()) === true),
  );
  t.equal(output.replace(/x+/, "x"), "one\nx\nlate\nnew\nlast\n");
});

t.test("a log keeps as many files as its limit says, also after failures and a lower limit", async (t) => {
  const folder = t.testdir({ "0.log": line(0, "0"), "1.log.1": "of another run" });
  const file = join(folder, "0.log");
  const rotate = (next: number, filesMax: number) =>
    rotateLog(file, () => writeFile(file, line(next, String(next))), { fileBytesMax: 10, filesMax });
  const read = () => text(logStream(file, plain, async () => false));
  for (const next of [1, 2, 3, 4, 5]) await rotate(next, 4);
  t.equal(await read(), "2\n3\n4\n5\n");
  const fail = () => rotateLog(file, () => Promise.reject(new Error("down")), { fileBytesMax: 10, filesMax: 4 });
  for (let attempt = 0; attempt < 3; attempt += 1) await t.rejects(fail());
  t.equal(await read(), "3\n4\n5\n");
  await rotate(6, 2);
  t.same([await read(), (await readdir(folder)).sort()], ["5\n6\n", ["0.log", "0.log.1", "1.log.1"]]);
});

t.test("a rotation that the runtime rejects is undone", async (t) => {
  const file = join(t.testdir({ "0.log": "" }), "0.log");
  await rotateLog(file, () => Promise.reject(new Error("a small log is left alone")));
  await truncate(file, logBytesMax);
  await t.rejects(
    rotateLog(file, () => Promise.reject(new Error("exited"))),
    /exited/,
  );
  t.equal((await stat(file)).size, logBytesMax);
});
