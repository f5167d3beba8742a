import t from "tap";
import { mergeSettings, type HostOutline } from "@triarch/data-dir";
import { announcementOf } from "../src/virtual-ip/announcement.ts";
import { findLink } from "../src/virtual-ip/link.ts";

const mac = "02:00:00:00:00:01";
const on = (cidr: string, hardware = mac) => ({ address: cidr.split("/")[0] ?? "", cidr, mac: hardware });
const interfaces = {
  eth0: [on("192.0.2.11/24"), on("192.0.2.100/32"), on("2001:db8::11/64")],
  "eth1:0": [on("198.51.100.11/24")],
  tun0: [on("203.0.113.11/24", "00:00:00:00:00:00")],
};
const host: HostOutline = { role: "server", name: "s1", address: "192.0.2.11", settings: {} };

t.test("the address goes on the interface whose subnet has it", async (t) => {
  t.strictSame(findLink("192.0.2.100", host, interfaces), { device: "eth0", mac }, "also while it is held");
  t.match(findLink("198.51.100.9", host, interfaces), { device: "eth1" });
  t.match(findLink("2001:db8::9", { ...host, address: "2001:db8::11" }, interfaces), { device: "eth0" });
});

t.test("an address that a server cannot hold is rejected with a remedy", async (t) => {
  const cases: readonly [string, Partial<HostOutline>, RegExp][] = [
    ["192.0.2.11", {}, /is an address of s1/],
    ["198.51.100.11", {}, /is an address of s1/],
    ["192.0.2.100", { address: "192.0.2.100" }, /is an address of s1/],
    ["192.0.3.1", {}, /is not in a subnet of s1, which has 192.0.2.11\/24/],
    ["192.0.3.1", { address: "192.0.3.11" }, /no subnet of an interface of s1 that is up/],
    ["192.0.2.0", {}, /is reserved/],
    ["192.0.2.255", {}, /is reserved/],
    ["2001:db8::9", {}, /IP family/],
    ["203.0.113.9", {}, /has no ARP/],
    ["192.0.2.9", { address: "127.0.90.1" }, /on loopback/],
    ["192.0.2.9", { settings: { "bind-address": "192.0.2.11" } }, /--bind-address/],
  ];
  for (const [address, change, message] of cases)
    t.throws(() => findLink(address, { ...host, ...change }, interfaces), { message, remedy: String }, address);
});

t.test("the settings alone rule out some addresses", async (t) => {
  const merge = (address: string) =>
    mergeSettings(undefined, { "virtual-ip": address, "load-balancer-pool": "192.0.2.200-192.0.2.250" });
  for (const address of ["0.0.0.0", "127.0.0.1", "224.0.0.1", "::1", "fe80::1"])
    t.throws(() => merge(address), /unicast/);
  t.throws(() => merge("10.96.0.9"), /inside --service-cidr/);
  t.throws(() => merge("10.244.0.9"), /inside --cluster-cidr/);
  t.throws(() => merge("192.0.2.250"), /inside --load-balancer-pool/);
  t.equal(merge("192.0.2.251")["virtual-ip"], "192.0.2.251");
});

t.test("a gratuitous ARP request names the address as sender and as target", async (t) => {
  const { etherType, destination, payload } = announcementOf("192.0.2.100", mac);
  t.strictSame([etherType, destination.toString("hex")], [0x0806, "ffffffffffff"]);
  t.equal(payload.toString("hex"), ["0001080006040001", "020000000001c0000264", "000000000000c0000264"].join(""));
});

t.test("a neighbor advertisement overrides, and has a valid checksum", async (t) => {
  const { etherType, payload } = announcementOf("2001:db8::100", mac);
  const [address, allNodes] = ["20010db8000000000000000000000100", "ff020000000000000000000000000001"];
  t.equal(etherType, 0x86dd);
  t.match(
    payload.toString("hex"),
    new RegExp(`^6000000000203aff${address}${allNodes}8800....20000000${address}0201020000000001$`),
  );
  let sum = 0x20 + 0x3a;
  for (let offset = 8; offset < payload.length; offset += 2) sum += payload.readUInt16BE(offset);
  t.equal(sum % 0xffff, 0);
});
