import { EventEmitter, once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import t from "tap";
import { ConnectionBudget, limitConnections } from "../../src/index.ts";

class FakeConnection extends EventEmitter {
  readonly remoteAddress: string;
  destroyed = false;
  constructor(remoteAddress: string) {
    super();
    this.remoteAddress = remoteAddress;
  }
  destroy() {
    this.destroyed = true;
    this.emit("close");
  }
}

function open(budget: ConnectionBudget, source: string, count: number) {
  const connections = Array.from({ length: count }, () => new FakeConnection(source));
  for (const connection of connections) budget.admit(connection);
  return connections;
}
const states = (connections: FakeConnection[]) => connections.map(({ destroyed }) => (destroyed ? "-" : "+")).join("");

t.test("one source may fill an unused port, and yields up to half of it to a second", async (t) => {
  const budget = new ConnectionBudget(6);
  const first = open(budget, "127.0.0.2", 7);
  t.equal(states(first), "++++++-");
  t.equal(states(open(budget, "127.0.0.3", 5)), "+++--");
  t.equal(states(first), "+++----");
  t.equal(states(open(budget, "::ffff:127.0.0.2", 1)), "-", "a mapped address is the same source");
  t.equal(budget.size, 6);
});

t.test("a closed connection frees its slot, and a source's only connection is never displaced", async (t) => {
  const budget = new ConnectionBudget(2);
  const [first] = open(budget, "127.0.0.2", 1);
  open(budget, "127.0.0.3", 1);
  t.equal(states(open(budget, "127.0.0.4", 1)), "-");
  first?.destroy();
  t.equal(states(open(budget, "127.0.0.4", 1)), "+");
});

t.test("a full server serves a second address", { skip: process.platform !== "linux" && "needs Linux" }, async (t) => {
  const sockets: Socket[] = [];
  let served = 0;
  const server = createServer((socket) => {
    served += 1;
    socket.on("error", () => {}).write("x");
  });
  limitConnections(server, 3);
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const outcome = (localAddress: string) =>
    new Promise((resolve) => {
      const socket = connect({ host: "127.0.0.1", port: (server.address() as AddressInfo).port, localAddress });
      sockets.push(socket);
      socket.on("error", () => {}).on("data", () => resolve("served"));
      socket.on("close", () => resolve("closed"));
    });
  const outcomes = [];
  for (const host of [2, 2, 2, 2, 3]) outcomes.push(await outcome(`127.0.0.${host}`));
  t.strictSame(outcomes, ["served", "served", "served", "closed", "served"]);
  t.equal(served, 4);
});
