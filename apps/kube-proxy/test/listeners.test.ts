import { once } from "node:events";
import { connect, type AddressInfo } from "node:net";
import t from "tap";
import { createHealthServer } from "../src/listeners.ts";

const host = "127.0.0.1";
const server = createHealthServer((_request, response) => response.end("ok"), 500).listen(0, host);
await once(server, "listening");
t.teardown(() => server.close());
const { port } = server.address() as AddressInfo;

const starts = {
  "empty lines": "",
  "a slow head": "GET / HTTP/1.1\r\nX: ",
  "a slow body": "POST / HTTP/1.1\r\nHost: n\r\nContent-Length: 100000\r\n\r\n",
};
for (const [name, start] of Object.entries(starts)) {
  t.test(`a health port disconnects a client that sends ${name}`, { timeout: 20_000 }, async (t) => {
    const socket = connect({ host, port, allowHalfOpen: true }).on("error", () => undefined);
    socket.write(start);
    const timer = setInterval(() => socket.write(start === "" ? "\r\n" : "a"), 20);
    t.teardown(() => clearInterval(timer));
    await t.resolves(new Promise((closed) => socket.resume().once("close", closed)));
  });
}
