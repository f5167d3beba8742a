// The checks of `doctor`, with the output of the other programs given.
import { readdirSync } from "node:fs";
import t from "tap";
import type { HostOutline } from "@triarch/host-files";
import { workerPackages } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { checkModules, modulesRemedy } from "../src/machine/checks.ts";
import { checkDiskLatency, checkSurroundings } from "../src/machine/environment-checks.ts";
import { checkDockerEngine, checkEngineInfo, checkPackages, checkRouteToPods } from "../src/machine/worker-checks.ts";

const agent: HostOutline = { role: "agent", name: "a1", address: "10.0.0.5", settings: {} };
const server: HostOutline = { ...agent, role: "server" };

/** @param outputs by the start of the command line; every other program is missing */
async function warnings(host: HostOutline, outputs: Readonly<Record<string, string>>): Promise<string[]> {
  const checks = await checkSurroundings(host, async (program, args) => {
    const [, stdout] = Object.entries(outputs).find(([line]) => [program, ...args].join(" ").startsWith(line)) ?? [];
    return { exitCode: stdout === undefined ? 127 : 0, stdout: stdout ?? "", stderr: "" };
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
  t.match(await checkDiskLatency(folder, async () => [40, 2, 35]), {
    result: "warning",
    detail: "35.0 ms",
    remedy: "SSD",
  });
  t.match(await checkDiskLatency(folder, async () => [400, 2, 3]), { result: "ok" });
  t.match((await checkDiskLatency(`${folder}/not/yet`)).detail, `an fdatasync in ${folder} takes`);
  t.same(readdirSync(folder), []);
});

t.test("only an engine on this machine, run by root, is accepted", async (t) => {
  t.match(await checkDockerEngine("tcp://127.0.0.1:1"), { result: "failed", detail: /remote engine/ });
  t.match(checkEngineInfo({ SecurityOptions: ["name=seccomp", "name=rootless"] }), { result: "failed" });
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
  const checks = await checkModules(server, async (name) => name !== "xt_comment");
  t.has(
    checks.filter(({ result }) => result !== "ok"),
    [{ name: "module xt_comment", result: "warning" }],
  );
  t.equal(modulesRemedy("6.12.0-55.el10_0.x86_64"), "dnf install kernel-modules-extra-6.12.0-55.el10_0.x86_64");
  t.equal(modulesRemedy("6.1.0-40-amd64"), "install the modules of kernel 6.1.0-40-amd64");
});
