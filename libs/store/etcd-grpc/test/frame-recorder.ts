import { once } from "node:events";
import { connect, createServer, type AddressInfo } from "node:net";
import type { Test } from "tap";

const headerBytes = 9;
const rstStream = 3;
const goAway = 7;

/** A relay for one plain HTTP/2 connection that records the server's resets and GOAWAYs, which Node's client hides. */
export async function recordFrames(t: Test, url: string) {
  const resetCodes: number[] = [];
  const lastStreamIds: number[] = [];
  const ended = Promise.withResolvers<void>();
  let pending = Buffer.alloc(0);
  const record = (chunk: Buffer): void => {
    pending = Buffer.concat([pending, chunk]);
    while (pending.length >= headerBytes && pending.length >= headerBytes + pending.readUIntBE(0, 3)) {
      if (pending[3] === rstStream) resetCodes.push(pending.readUInt32BE(headerBytes));
      if (pending[3] === goAway) lastStreamIds.push(pending.readUInt32BE(headerBytes));
      pending = pending.subarray(headerBytes + pending.readUIntBE(0, 3));
    }
  };
  const relay = createServer((client) => {
    const server = connect(Number(new URL(url).port), "127.0.0.1");
    server.on("data", record).on("close", () => ended.resolve());
    server.on("error", () => client.destroy());
    client.on("error", () => server.destroy());
    client.pipe(server).pipe(client);
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => void relay.close());
  const { port } = relay.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}`, resetCodes, lastStreamIds, ended: ended.promise };
}
