import { once } from "node:events";
import { connect, constants, createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import t, { type Test } from "tap";
import { streamResetLimits } from "../src/index.ts";

/** @returns how many streams the client had cancelled when its connection was closed, or all of them */
async function cancelled(t: Test, options: object, count: number): Promise<number> {
  const server = createServer(options).on("stream", (stream: ServerHttp2Stream) =>
    stream.on("error", () => undefined).respond(),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`).on("error", () => undefined);
  t.teardown(() => (client.destroy(), void server.close()));
  for (let done = 0; done < count; done += 100) {
    try {
      const streams = Array.from({ length: 100 }, () => client.request().on("error", () => undefined));
      await Promise.all(streams.map((stream) => once(stream, "response")));
      for (const stream of streams) stream.close(constants.NGHTTP2_CANCEL);
    } catch {
      return done;
    }
  }
  return count;
}

t.test("a client that cancels thousands of watches keeps its connection", async (t) => {
  t.equal(await cancelled(t, streamResetLimits, 3_000), 3_000);
  t.ok((await cancelled(t, {}, 3_000)) < 3_000, "which it would lose with Node's defaults");
});
