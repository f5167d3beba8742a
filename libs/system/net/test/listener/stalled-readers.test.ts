import { Writable } from "node:stream";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { FakeClock } from "@triarch/test-support";
import { StalledReaders } from "../../src/index.ts";

/** An output whose client reads one write for each call of `read`. */
function output(): { readonly stream: Writable; read(): void } {
  let done: (() => void) | undefined;
  const stream = new Writable({ highWaterMark: 4, write: (_chunk, _encoding, callback) => void (done = callback) });
  return { stream, read: () => done?.() };
}

t.test("only outputs that make no progress are cut", async (t) => {
  const clock = new FakeClock();
  const readers = new StalledReaders(8_000, { platform: { ...systemPlatform, timers: clock } });
  const [quiet, slow, stalled, ended, large] = [output(), output(), output(), output(), output()];
  const outputs = [quiet, slow, stalled, ended, large];
  for (const { stream } of outputs) readers.watch(stream);
  stalled.stream.write("12345");
  ended.stream.end("1");
  large.stream.end(Buffer.alloc(16_000_000));
  for (let round = 0; round < 10; round++) {
    slow.stream.write("12345");
    clock.advance(5_000);
    slow.read();
  }
  const afterFiftySeconds = outputs.map(({ stream }) => stream.destroyed);
  clock.advance(30_000);
  t.same(afterFiftySeconds, [false, false, true, true, false]);
  t.ok(large.stream.destroyed, "a large write only extends the timeout");
  t.match(stalled.stream.errored, { code: "ERR_STALLED_READER" });
});
