import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { listByAddress, type Frontend, type OpenPorts } from "../src/doctor/reachable-plan.ts";
import { readPublished } from "../src/doctor/reachable.ts";

const ingress: Frontend = { kind: "hostPort", owner: "web/in", protocol: "TCP", port: 443, addresses: ["203.0.113.5"] };
const open: OpenPorts = {
  interfaces: new Map(Object.entries({ "203.0.113.5": "eth0", "2001:db8::5": "eth0", "192.0.2.11": "eth1" })),
  hostAddress: "192.0.2.11",
  listeners: [
    { owner: "apiserver", protocol: "TCP", address: "192.0.2.11", port: 2379 },
    { owner: "apiserver", protocol: "TCP", address: "0.0.0.0", port: 6443 },
    { owner: "kube-proxy", protocol: "TCP", address: "::", port: 10_256 },
  ],
  frontends: [ingress, { ...ingress, kind: "externalIP", addresses: ["198.51.100.1"] }],
  inbound: new Map(Object.entries({ "6443/tcp": true, "2379/tcp": false })),
};

t.test("a port is listed where it is open, and a probe counts only for the address that it went to", async (t) => {
  const { addresses } = listByAddress(open);
  t.strictSame(
    addresses.map(
      ({ address, ports }) => `${address}: ${ports.map(({ port, state }) => `${port} ${state}`).join(", ")}`,
    ),
    [
      "192.0.2.11: 2379 blocked, 6443 connected, 10256 listening",
      "203.0.113.5: 6443 listening, 10256 listening, 443 published",
      "2001:db8::5: 10256 listening",
      "198.51.100.1: 443 published",
    ],
  );
});

t.test("the list is bounded, and counts what it omits", async (t) => {
  const frontends = Array.from({ length: 200 }, (_, i) => ({
    ...ingress,
    port: i + 1,
    addresses: ["192.0.2.11", `198.51.100.${i}`],
  }));
  const { addresses, omittedAddresses } = listByAddress({ ...open, frontends });
  t.same([addresses.length, omittedAddresses], [64, 139]);
  t.same([addresses[0]?.ports.length, addresses[0]?.omittedPorts], [100, 103]);
});

t.test("kube-proxy's frontends are read, and a failure is not taken for an empty list", async (t) => {
  const serve = async (status: number, body: string): Promise<number> => {
    const server = createServer(({ url }, response) =>
      response.writeHead(url === "/frontends" ? status : 400).end(body),
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.teardown(() => void server.close());
    return (server.address() as AddressInfo).port;
  };
  const published = { frontends: [ingress], clientCidrs: ["198.51.100.0/24"] };
  const other = await serve(404, "not found");
  t.same(await readPublished(systemPlatform, [other, await serve(200, JSON.stringify(published))]), published);
  await t.rejects(readPublished(systemPlatform, [other]), /does not respond/);
  await t.rejects(readPublished(systemPlatform, [await serve(200, "ok")]), /not valid JSON/);
  await t.rejects(readPublished(systemPlatform, []), /does not respond/);
});
