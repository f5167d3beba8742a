import { Writable } from "node:stream";
import { mock } from "node:test";
import t from "tap";
import { StalledReaders } from "../src/index.ts";

/** An output whose client reads one write for each call of `read`. */
function output(): { readonly stream: Writable; read(): void } {
  let done: (() => void) | undefined;
  const stream = new Writable({ highWaterMark: 4, write: (_chunk, _encoding, callback) => void (done = callback) });
  return { stream, read: () => done?.() };
}

t.test("only outputs that make no progress are cut", async (t) => {
  mock.timers.enable({ apis: ["setInterval"] });
  const readers = new StalledReaders(8_000);
  const [quiet, slow, stalled, ended, large] = [output(), output(), output(), output(), output()];
  const outputs = [quiet, slow, stalled, ended, large];
  for (const { stream } of outputs) readers.watch(stream);
  stalled.stream.write("12345");
  ended.stream.end("1");
  large.stream.end(Buffer.alloc(16_000_000));
  for (let round = 0; round < 10; round++) {
    slow.stream.write("12345");
    mock.timers.tick(5_000);
    slow.read();
  }
  const afterFiftySeconds = outputs.map(({ stream }) => stream.destroyed);
  mock.timers.tick(30_000);
  mock.timers.reset();
  t.same(afterFiftySeconds, [false, false, true, true, false]);
  t.ok(large.stream.destroyed, "a large write only extends the timeout");
  t.match(stalled.stream.errored, { code: "ERR_STALLED_READER" });
});
