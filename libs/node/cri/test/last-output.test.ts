import { spawn } from "node:child_process";
import { once } from "node:events";
import { PassThrough, Readable, type Writable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { finished } from "node:stream/promises";
import t from "tap";
import { keepingLastOutput } from "../src/index.ts";

t.test("a reader that does not read stops a running process, and misses nothing of one that has exited", async (t) => {
  const child = spawn("cat");
  const reader = new PassThrough();
  const checked = Promise.withResolvers<void>();
  let checks = 0;
  const streams = {
    stdin: undefined,
    stdout: reader,
    stderr: undefined,
    onResize: () => undefined,
    signal: new AbortController().signal,
  };
  const { stdout } = keepingLastOutput(streams, () => {
    if (++checks === 2) checked.resolve();
    return child.pid;
  });
  const source = Readable.from([Buffer.alloc(100_000), Buffer.alloc(10), Buffer.alloc(100_000), Buffer.alloc(10)]);
  source.pipe(stdout as Writable, { end: false });
  await checked.promise;
  t.notOk(source.readableEnded, "backpressure applies");
  child.stdin.end();
  await Promise.all([once(child, "exit"), finished(source)]);
  t.equal((await buffer(reader.end())).length, 200_020);
});
