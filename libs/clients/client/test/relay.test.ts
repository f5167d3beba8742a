import { createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { once } from "node:events";
import { connect } from "node:net";
import t from "tap";
import { seededRng } from "@triarch/base";
import { startRelay } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";

async function echo(name: string): Promise<{ url: string; server: Server; sockets: Set<Socket> }> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on("error", () => undefined);
    socket.write(`${name}\n`);
    socket.pipe(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return { url: `https://127.0.0.1:${(server.address() as AddressInfo).port}`, server, sockets };
}

t.test("connections go to a healthy backend; those of a dead one are closed immediately", async (t) => {
  const [one, two] = [await echo("one"), await echo("two")];
  const relay = await startRelay(
    {
      host: "127.0.0.1",
      port: 0,
      backends: [one.url, two.url],
      probe: async () => true,
      rng: seededRng(3),
    },
    { platform },
  );
  t.teardown(async () => {
    await relay.close();
    two.server.close();
  });
  const dial = async (): Promise<{ socket: Socket; name: string }> => {
    const socket = connect(relay.port, "127.0.0.1");
    socket.on("error", () => undefined);
    const [data] = (await once(socket, "data")) as [Buffer];
    return { socket, name: data.toString().trim() };
  };
  const links = await Promise.all(Array.from({ length: 20 }, dial));
  t.same([...new Set(links.map((link) => link.name))].sort(), ["one", "two"]);
  const doomed = links.filter((link) => link.name === "one");
  const closed = Promise.all(doomed.map((link) => new Promise((resolve) => link.socket.once("close", resolve))));
  one.server.close();
  for (const socket of one.sockets) socket.resetAndDestroy();
  await closed;
  const after = await Promise.all(Array.from({ length: 20 }, dial));
  t.equal(
    after.every((link) => link.name === "two"),
    true,
  );
  for (const link of [...links, ...after]) link.socket.destroy();
});

t.test("requests continue on a busy or draining server, and leave an unresponsive one", async (t) => {
  const busy = await echo("busy");
  const looks: PromiseWithResolvers<boolean>[] = [];
  const changes: boolean[] = [];
  const relay = await startRelay(
    {
      host: "127.0.0.1",
      port: 0,
      backends: [busy.url],
      probeIntervalMs: 1,
      rng: seededRng(3),
      probe: () => {
        const look = Promise.withResolvers<boolean>();
        looks.push(look);
        return look.promise;
      },
      onChange: (_url, healthy) => changes.push(healthy),
    },
    { platform },
  );
  t.teardown(async () => {
    await relay.close();
    busy.server.close();
  });
  /** Waits for the next probe, which starts after the previous one has settled and the back-off has passed. */
  let responseCount = 0;
  const nextLook = async (): Promise<PromiseWithResolvers<boolean>> => {
    const next = responseCount++;
    for (;;) {
      const look = looks[next];
      if (look !== undefined) return look;
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
  };
  const socket = connect(relay.port, "127.0.0.1");
  let isOpen = true;
  const closed = new Promise((resolve) => socket.once("close", resolve)).then(() => (isOpen = false));
  socket.on("error", () => undefined);
  await once(socket, "data");
  const echoed = async (text: string): Promise<void> => {
    socket.write(text);
    t.equal(String(((await once(socket, "data")) as [Buffer])[0]), text);
  };

  let look = await nextLook();
  look.resolve(false);
  look = await nextLook();
  await echoed("it stops soon");
  look.resolve(true);
  for (const text of ["it is busy", "it is busy still"]) {
    look = await nextLook();
    look.reject(new Error("timed out"));
    await echoed(text);
  }
  (await nextLook()).reject(new Error("timed out"));
  await closed;
  t.notOk(isOpen, "three health checks without a response");
  t.strictSame(changes, [false, true, false]);
});
