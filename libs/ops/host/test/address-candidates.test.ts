import t from "tap";
import { addressCandidates, addressTowards, linkOf, successorOf } from "../src/network/address-candidates.ts";

const zeros = "0".repeat(32);
const route6 = (name: string, metric: string): string =>
  `${zeros} 00 ${zeros} 00 ${zeros} ${metric} 00000001 00000000 00000003 ${name.padStart(8)}\n`;
const having = (...addresses: string[]) =>
  addresses.map((address) => ({ address, family: address.includes(":") ? "IPv6" : "IPv4", internal: false }) as const);
const unrouted = { routes: "", routes6: route6("lo", "ffffffff"), addresses6: "" };

t.test("the default route decides, and IPv4 is preferred", async (t) => {
  const interfaces = { eth0: having("fd00:1::1"), eth1: having("fe80::1", "fd00:2::9", "fd00:2::1", "192.0.2.1") };
  const routes6 = unrouted.routes6 + route6("eth0", "00000400") + route6("eth1", "00000064");
  const addresses6 = "fd000002000000000000000000000009 03 40 00 01     eth1\n";
  t.same(addressCandidates({ interfaces, routes: "", routes6, addresses6 }), ["fd00:2::1"], "not temporary");
  t.same(addressCandidates({ interfaces, routes: "eth1\t00000000\t01\n", routes6, addresses6 }), ["192.0.2.1"]);
});

t.test("without a default route, every plausible address is a candidate", async (t) => {
  const interfaces = { docker0: having("172.17.0.1"), eth0: having("fe80::1", "fd00::1") };
  t.same(addressCandidates({ ...unrouted, interfaces }), ["fd00::1"]);
  const several = { ...interfaces, eth1: having("192.0.2.1", "192.0.2.2") };
  t.same(addressCandidates({ ...unrouted, interfaces: several }), ["192.0.2.1", "192.0.2.2"]);
});

t.test("a lost address is followed only on its interface, and never into a public range", async (t) => {
  const successor = (address: string, ...eth1: string[]) => {
    const interfaces = { eth0: having("10.9.0.2"), eth1: having(...eth1) };
    return successorOf({ ...unrouted, routes: "eth0\t00000000\t01\n", interfaces }, { address, device: "eth1" });
  };
  t.equal(successor("10.0.0.2", "10.0.0.7", "203.0.113.2", "fd00::1"), "10.0.0.7");
  t.equal(successor("203.0.113.1", "203.0.113.2"), "203.0.113.2");
  t.equal(successor("fd00::1", "fe80::1", "fd00::2", "10.0.0.7"), "fd00::2");
  t.equal(successor("10.0.0.2"), undefined, "another interface");
  t.equal(successor("10.0.0.2", "203.0.113.2"), undefined, "public");
  t.equal(successor("fd00::1", "2001:db8::1"), undefined, "public IPv6");
  t.equal(successor("203.0.113.1", "169.254.3.3"), undefined, "no lease yet");
  t.equal(successor("10.0.0.2", "10.0.0.7", "10.0.0.8"), undefined, "ambiguous");
});

t.test("a joining host takes the address from which it reaches the cluster", async (t) => {
  const interfaces = {
    lo: [{ address: "127.0.0.1", family: "IPv4", internal: true }] as const,
    lan: having("192.168.1.5"),
    vpn: having("100.64.0.3", "fd00:1::3"),
    vpn6: having("fd00:2::9", "fd00:2::1"),
  };
  const addresses6 = "fd000002000000000000000000000009 03 40 00 01     vpn6\n";
  const towards = (source: string) =>
    addressTowards({ ...unrouted, routes: "lan\t00000000\t01\n", interfaces, addresses6 }, source);
  t.equal(towards("100.64.0.3"), "100.64.0.3", "not the default route's");
  t.equal(towards("fd00:1::3"), "100.64.0.3", "IPv4 is preferred");
  t.equal(towards("fd00:2::9"), "fd00:2::1", "not a temporary one");
  t.equal(towards("127.0.0.1"), undefined, "a tunnel says nothing");
});

t.test("another program's floating address is never followed", async (t) => {
  const network = (...cidrs: string[]) => ({
    ...unrouted,
    interfaces: { eth0: cidrs.map((cidr) => ({ ...having(cidr.split("/")[0]!)[0]!, cidr })) },
  });
  const before = network("10.0.0.2/24", "10.0.0.200/24", "10.0.0.10/32", "fd00::1/64");
  t.same(linkOf(before, "10.0.0.2", "10.0.0.10"), { prefixLength: 24, others: ["10.0.0.200"] });
  const lost = { address: "10.0.0.2", device: "eth0", prefixLength: 24, foreign: ["10.0.0.200"] };
  t.equal(successorOf(network("10.0.0.200/24"), lost), undefined, "it was there before");
  t.equal(successorOf(network("10.0.0.201/32"), lost), undefined, "it came later");
  t.equal(successorOf(network("10.0.0.200/24", "10.0.0.201/32", "10.0.0.7/24"), lost), "10.0.0.7");
  t.equal(successorOf(network("10.0.0.7/32"), { ...lost, prefixLength: 32 }), "10.0.0.7", "a cloud's lease");
});
