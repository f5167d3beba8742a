import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import t from "tap";
import { seededRng } from "@triarch/base";
import { startRelay } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";

t.test("the relay drops silent clients, also half-closed ones, and keeps quiet established ones", async (t) => {
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.on("data", (chunk: Buffer) => (chunk.includes("bye") ? socket.end() : socket.write(chunk)));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const relay = await startRelay(
    {
      host: "127.0.0.1",
      port: 0,
      backends: [`https://127.0.0.1:${(server.address() as AddressInfo).port}`],
      probe: async () => true,
      rng: seededRng(3),
      clientTimeoutMs: 500,
      silenceMs: 500,
    },
    { platform },
  );
  t.teardown(async () => {
    await relay.close();
    server.close();
  });
  const dial = (allowHalfOpen = false): Socket =>
    connect({ port: relay.port, host: "127.0.0.1", allowHalfOpen }).on("error", () => undefined);
  const established = dial();
  established.write("hello");
  await once(established, "data");

  const halfOpen = dial(true).resume();
  halfOpen.write("hello");
  await once(halfOpen, "data");
  halfOpen.write("bye");
  await Promise.all([once(halfOpen, "end"), new Promise((done) => dial().resume().once("close", done))]);
  await waitFor(() => relay.servers()[0]?.connections === 1, { what: "only the established connection is left" });
  halfOpen.destroy();

  established.write("still here");
  t.equal(String(await once(established, "data")), "still here");
  established.destroy();
});
