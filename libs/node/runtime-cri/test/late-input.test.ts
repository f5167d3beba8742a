import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { buffer } from "node:stream/consumers";
import t from "tap";
import { dropLateInput } from "../src/streams/late-input.ts";

const isLinux = process.platform === "linux";
const hasIpv6 = networkInterfaces()["lo"]?.some(({ family }) => family === "IPv6") === true;
const addresses = [
  { listen: "127.0.0.1", host: "127.0.0.1", skip: !isLinux && "needs Linux" },
  { listen: "::", host: "127.0.0.1", skip: !hasIpv6 && "needs Linux with IPv6" },
  { listen: "::1", host: "::1", skip: !hasIpv6 && "needs Linux with IPv6" },
];
/** More than an idle reader takes, and less than the writer's buffer. */
const output = Buffer.alloc(512 * 1024, "x");

for (const { listen, host, skip } of addresses) {
  t.test(`from ${host} to ${listen}, input after the runtime's close costs no output`, { skip }, async (t) => {
    await using server = createServer().listen(0, listen);
    await once(server, "listening");
    const accepted = once(server, "connection");
    const socket = connect((server.address() as AddressInfo).port, host).pause();
    await once(socket, "connect");
    const [runtime] = (await accepted) as [Socket];
    dropLateInput(socket);

    socket.write("early");
    t.equal(String(await once(runtime, "data")), "early");
    await new Promise((resolve) => runtime.write(output, resolve));
    await once(runtime.destroy(), "close");
    await new Promise((resolve) => socket.write("late", resolve));
    socket.cork();
    socket.write("later");
    socket.write("still");
    socket.uncork();
    t.equal((await buffer(socket)).length, output.length);
  });
}
