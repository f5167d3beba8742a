import t from "tap";
import { AnnounceError, CommandError, runCommand } from "@triarch/machine";
import { mergeSettings, type HostOutline } from "@triarch/host-files";
import { systemPlatform as platform } from "@triarch/platform";
import { usageError } from "@triarch/reporting";
import { failureOf } from "../src/virtual-ip/failure.ts";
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

t.test("a failure is reported until a restart only if the operator must correct it", async (t) => {
  const ofIp = (stderr: string) => new CommandError("ip", { exitCode: 1, stdout: "", stderr });
  const ofSend = (systemError: string) => new AnnounceError({ code: "sendFailed", device: "eth0", systemError });
  for (const error of [ofIp("killed by SIGKILL"), ofIp('Cannot find device "eth0"'), ofSend("ENETDOWN")])
    t.same(failureOf(error), { problem: error.message, clearedBy: "time" });
  for (const error of [ofIp("RTNETLINK answers: Operation not permitted"), ofIp("spawn ip ENOENT"), ofSend("EPERM")])
    t.match(failureOf(error), { problem: /restart triarch there$/, clearedBy: "restart" });
  t.same(failureOf(usageError("no subnet", "check its link")), {
    problem: "no subnet; check its link",
    clearedBy: "link",
  });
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

t.test("without node:ffi, a holder reports the problem once and does not fail", async (t) => {
  const script = `
    import { Assignment } from ${JSON.stringify(import.meta.resolve("../src/virtual-ip/assignment.ts"))};
    import { systemPlatform } from ${JSON.stringify(import.meta.resolve("@triarch/platform"))};
    const lines = [];
    const assignment = new Assignment(systemPlatform, "192.0.2.100", { device: "lo", mac: "${mac}" }, { warn: (_, line) => lines.push(line) });
    assignment.announce();
    assignment.restartAnnouncements();
    assignment.announce();
    process.stdout.write(JSON.stringify(lines));`;
  const output = await runCommand(
    process.execPath,
    ["--no-experimental-ffi", "--input-type=module", "--eval", script],
    { platform },
  );
  const lines = JSON.parse(output) as string[];
  t.equal(lines.length, 1);
  t.match(lines[0], /192.0.2.100 is not announced \(unsupported\): .*node:ffi.*; run /);
});
