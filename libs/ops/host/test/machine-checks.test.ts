// The checks of `doctor`, with the output of the other programs given.
import { readdirSync } from "node:fs";
import t from "tap";
import type { HostOutline } from "@triarch/host-files";
import { workerPackages } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { checkCgroupControllers } from "../src/checks/cgroup-checks.ts";
import { modulesRemedy } from "../src/checks/checks.ts";
import { checkModules, checkDiskLatency, checkSurroundings, checkDockerEngine } from "../src/index.ts";
import { checkProxyVariables } from "../src/checks/network/outgoing-rules.ts";
import { checkEngineInfo, checkPackages, checkRouteToPods } from "../src/checks/worker-checks.ts";

const agent: HostOutline = { role: "agent", name: "a1", address: "10.0.0.5", settings: {} };
const server: HostOutline = { ...agent, role: "server" };
/** Without the proxy variables of the machine that runs the test. */
const platform = { ...systemPlatform, process: { ...systemPlatform.process, env: {} } };

/** @param outputs by the start of the command line; every other program is missing */
async function warnings(
  host: HostOutline,
  outputs: Readonly<Record<string, string>>,
  isNew = false,
): Promise<string[]> {
  const checks = await checkSurroundings(host, {
    runProgram: async (program, args) => {
      const [, stdout] = Object.entries(outputs).find(([line]) => [program, ...args].join(" ").startsWith(line)) ?? [];
      return { exitCode: stdout === undefined ? 127 : 0, stdout: stdout ?? "", stderr: "" };
    },
    isNew,
    platform,
  });
  return checks.filter(({ result }) => result !== "ok").map(({ detail, remedy }) => `${detail}; ${remedy}`);
}

t.test("firewalld must trust the cluster's ranges and let the hosts in", async (t) => {
  const firewalld = (sources: string, ports: string) => ({
    "firewall-cmd --state": "running\n",
    "firewall-cmd --zone=trusted --list-sources": `${sources}\n`,
    "firewall-cmd --list-ports": `${ports}\n`,
  });
  const ranges = "10.244.0.0/16 10.96.0.0/16 240.0.0.0/4";
  t.match(await warnings(agent, firewalld("", "10250-10256/tcp 8472/udp")), [
    /--zone=trusted --add-source=10.244.0.0\/16 --add-source=10.96.0.0\/16 --add-source=240.0.0.0\/4 &&/,
  ]);
  t.match(await warnings(agent, firewalld(ranges, "10250/tcp 8472/tcp")), [
    /not allow 10256\/tcp, 8472\/udp;.*HOSTS_SUBNET/,
  ]);
  t.same(await warnings(server, firewalld(`${ranges} 10.0.0.0/24`, "")), []);
});

t.test("ufw must let the hosts in", async (t) => {
  const ufw = (...rules: string[]) => ({
    ufw: ["Status: active", "Default: deny (incoming), allow (outgoing)", "", ...rules].join("\n"),
  });
  const moved = { ...server, settings: { "vxlan-port": "4789" } };
  t.match(await warnings(moved, ufw("22,6443:6444/tcp    ALLOW IN    Anywhere", "2379    DENY IN    Anywhere")), [
    /does not allow 2379\/tcp, 2380\/tcp, 4789\/udp; ufw allow from/,
  ]);
  t.same(await warnings(server, ufw("Anywhere    ALLOW IN    10.0.0.0/24")), []);
  t.same(await warnings(server, { ufw: "Status: inactive\n" }), []);
});

t.test("iptables rules of any origin must let the hosts in", async (t) => {
  const base = ["-A INPUT -i lo -j ACCEPT", "-A INPUT -p tcp -m state --state NEW -m tcp --dport 22 -j ACCEPT"];
  const iptables = (...rules: string[]) => ({ iptables: [...base, ...rules].join("\n") });
  const reject = "-A INPUT -j REJECT --reject-with icmp-host-prohibited";
  t.match(await warnings(agent, iptables(reject)), [
    /allows 10250.tcp, 10256.tcp, 8472.udp; iptables -I INPUT -s HOSTS/,
  ]);
  const somePorts = "-A INPUT -p tcp -m multiport --dports 80,10250:10256 -j ACCEPT";
  t.match(await warnings(agent, iptables("-P INPUT DROP", somePorts)), [/no rule allows 8472.udp;/]);
  t.match(await warnings(agent, iptables("-A INPUT -s 192.168.0.0/16 -j ACCEPT", reject)), [/denies/]);
  t.same(await warnings(agent, iptables("-A INPUT -s 10.0.0.0/24 -j ACCEPT", reject)), []);
  t.same(await warnings(agent, iptables("-A INPUT -s 10.9.9.9/32 -j DROP")), [], "it denies only some");
  t.same(await warnings(agent, iptables("-P INPUT DROP", "-A INPUT -j ufw-before-input")), [], "ufw has its own check");
});

t.test("rules that kube-proxy cannot override are reported", async (t) => {
  const beside = (rules: string) => ({ "iptables --version": "iptables v1.8.9 (legacy)", "iptables-nft-save": rules });
  t.match(await warnings(agent, beside(":FORWARD DROP [0:0]")), [/iptables-nft has rules too, which drop/]);
  t.same(await warnings(agent, beside(":FORWARD ACCEPT [0:0]")), []);
  const unreadable = { "iptables-save": "# Table `filter' is incompatible, use 'nft' tool." };
  t.match(await warnings(agent, unreadable), [/nft list table ip filter/]);
});

t.test("a firewall must let the machine reach its pods", async (t) => {
  const iptables = (rule: string) => warnings(agent, { "iptables -w -S": `-P OUTPUT DROP\n${rule}` });
  t.match(await iptables("-A KUBE-FORWARD -d 10.244.0.0/16 -j ACCEPT"), [/iptables -I OUTPUT -d 10.244.0.0.16/]);
  t.match(await iptables("-A OUTPUT -j ufw-before-output"), [/ufw allow out to 10.244/]);
  t.same(await iptables("-A OUTPUT -d 10.244.0.0/16 -j ACCEPT"), []);
});

t.test("a network manager must leave the pods' interfaces alone", async (t) => {
  const running = (unit: string, cat: string) => warnings(agent, { [`systemctl is-active ${unit}`]: "active\n", cat });
  t.match(await running("connman", "# NetworkInterfaceBlacklist = veth"), [/add veth,cni,triarch to/]);
  t.same(await running("connman", "[General]\nNetworkInterfaceBlacklist = vmnet,veth,cni,triarch"), []);
  t.match(await running("dhcpcd", "duid"), [/denyinterfaces veth/]);
  t.same(await running("dhcpcd", "denyinterfaces veth* cni*"), []);
});

t.test("a nearly full disk of the runtime is reported", async (t) => {
  t.match(await warnings(agent, { df: "1K-blocks Avail\n 400000 15000\n" }), [
    /under 5% of the disk of .var.lib.docker/,
  ]);
  t.same(await warnings(agent, { df: "1K-blocks Avail\n 400000 25000\n" }), []);
});

t.test("a proxy that would get kubectl's requests is reported", async (t) => {
  const found = (NO_PROXY: string) => checkProxyVariables(server, { https_proxy: "http://proxy", NO_PROXY });
  t.match(found("localhost,10.0.0.50,not/a/range"), [{ remedy: "add 10.0.0.5,10.96.0.0/16 to NO_PROXY" }]);
  t.same(["*", "localhost, 10.0.0.5", "10.0.0.0/8"].flatMap(found), []);
});

t.test("another network in the cluster's ranges is reported", async (t) => {
  const route = (dst: string, dev: string, protocol = "2") => ({
    "ip -json -N -4 route": JSON.stringify([{ dst, dev, protocol }]),
  });
  t.match(await warnings(agent, route("10.244.1.0/24", "flannel.1")), [/ip link delete flannel.1/]);
  t.match(await warnings(agent, route("10.96.8.0/24", "tun0")), [/another --service-cidr/]);
  t.match(await warnings(agent, route("10.42.0.0/24", "cni0"), true), [/ip link delete cni0/]);
  for (const harmless of [
    route("10.244.0.0/24", "cni0"),
    route("10.244.1.0/24", "eth0", "98"),
    route("10.96.0.0/11", "tun0"),
    route("default", "eth0"),
  ])
    t.same(await warnings(agent, harmless), []);
  t.same(await warnings({ ...agent, settings: { "pod-routing": "none" } }, route("10.244.1.0/24", "flannel.1")), []);
});

t.test("a missing cgroup controller is reported on both versions", async (t) => {
  const missing = async (unified: string | undefined, mounted: string[]) => {
    const files = {
      readFile: async () => unified ?? Promise.reject(new Error("ENOENT")),
      existsSync: (path: string) => mounted.some((name) => path.includes(`/${name}/`)),
    };
    return (await checkCgroupControllers(files as never)).filter(({ result }) => result !== "ok");
  };
  t.match(await missing("cpuset cpu io pids\n", []), [{ name: "memory cgroup", remedy: "cgroup_enable=memory" }]);
  t.match(await missing(undefined, ["memory", "cpuset"]), [{ name: "cpu cgroup" }]);
  t.same([await missing("cpu memory\n", []), await missing(undefined, ["cpu", "memory"])], [[], []]);
});

t.test("a public address, an unsynchronized clock and nm-cloud-setup are reported", async (t) => {
  for (const address of ["172.32.0.1", "2600::1"])
    t.match(await warnings({ ...agent, address }, {}), [/is a public address.*--bind-address/]);
  t.same(await warnings({ ...agent, address: "fd00::1" }, { timedatectl: "yes\n", systemctl: "disabled\n" }), []);
  t.match(await warnings(agent, { timedatectl: "no\n", systemctl: "disabled\nenabled\n" }), [
    /set-ntp/,
    /nm-cloud-setup/,
  ]);
});

t.test("a slow disk is reported, and one slow sync is not", async (t) => {
  const folder = t.testdir();
  t.match(await checkDiskLatency(folder, { measure: async () => [40, 2, 35], platform: systemPlatform }), {
    result: "warning",
    detail: "35.0 ms",
    remedy: "SSD",
  });
  t.match(await checkDiskLatency(folder, { measure: async () => [400, 2, 3], platform: systemPlatform }), {
    result: "ok",
  });
  t.match(
    (await checkDiskLatency(`${folder}/not/yet`, { platform: systemPlatform })).detail,
    `an fdatasync in ${folder} takes`,
  );
  t.same(readdirSync(folder), []);
});

t.test("only an engine on this machine, run by root, is accepted", async (t) => {
  t.match(await checkDockerEngine({ engine: "tcp://127.0.0.1:1", platform: systemPlatform }), {
    result: "failed",
    detail: /remote engine/,
  });
  t.match(checkEngineInfo({ SecurityOptions: ["name=seccomp", "name=rootless"] }), { result: "failed" });
  t.match(checkEngineInfo({ SecurityOptions: ["name=userns"] }), { result: "warning", detail: "userns-remap" });
  t.match(checkEngineInfo({ OperatingSystem: "Docker Desktop" }), { result: "failed" });
  t.match(checkEngineInfo({ OperatingSystem: "Debian", SecurityOptions: null }), { result: "ok" });
});

t.test("the kubelet's flags replace the packages that they make unnecessary", async (t) => {
  const lacking = ["containernetworking-plugins", "busybox-static"];
  const packages = workerPackages.map((known) => ({ ...known, present: async () => !lacking.includes(known.name) }));
  const failures = async (host: HostOutline, ...args: string[]) =>
    (await checkPackages(systemPlatform, { ...host, settings: { "kubelet-arg": args } }, packages)).flatMap(
      ({ detail }) => detail || [],
    );
  const folder = t.testdir({ bridge: "" });
  t.same(await failures(agent), [`not installed: ${lacking.join(", ")}`]);
  t.same(await failures(server), []);
  t.same(await failures(agent, `--cni-plugin-dir=${folder}`, "pause-image=pause"), []);
  t.same(await failures(agent, "cni-plugin-dir=/absent", "pause-image=pause"), ["/absent/bridge does not exist"]);
  t.same(await failures(agent, `cni-plugin-dir=/absent,${folder}`, "pause-image=pause"), []);
});

t.test("a server that is no node is warned that a third-party network does not reach it", async (t) => {
  const settings = { "pod-routing": "none" };
  t.match(checkRouteToPods({ ...server, settings }), [{ result: "warning", detail: "webhooks", remedy: "--worker" }]);
  for (const host of [server, { ...agent, settings }, { ...server, settings: { ...settings, worker: "true" } }])
    t.strictSame(checkRouteToPods(host), []);
});

t.test("a server without --worker is told of missing iptables modules, with the package on RHEL", async (t) => {
  const checks = await checkModules(server, { probe: async (name) => name !== "xt_comment", platform: systemPlatform });
  t.has(
    checks.filter(({ result }) => result !== "ok"),
    [{ name: "module xt_comment", result: "warning" }],
  );
  t.equal(modulesRemedy("6.12.0-55.el10_0.x86_64"), "dnf install kernel-modules-extra-6.12.0-55.el10_0.x86_64");
  t.equal(modulesRemedy("6.1.0-40-amd64"), "install the modules of kernel 6.1.0-40-amd64");
});
