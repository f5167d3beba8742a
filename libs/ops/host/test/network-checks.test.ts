// The checks of `doctor` with real `ip` and `nft`. The file runs itself again in a new network namespace.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync } from "node:fs";
import { createServer } from "node:net";
import type { Test } from "tap";
import type { HostOutline } from "@triarch/host-files";
import { hasCommand, runCommand, tryCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { checkSurroundings, programRunner } from "../src/checks/environment-checks.ts";
import { checkUfw, type RunProgram } from "../src/checks/network/firewall-checks.ts";
import { checkPodPaths, probePods } from "../src/checks/pod-probes.ts";
import type { ProbeResults } from "../src/checks/probe-results.ts";

const skip = !(process.getuid?.() === 0 && (await hasCommand("nft", { platform }))) && "needs root and nft";
if (!skip && process.argv[2] !== "isolated") {
  const args = ["--net", process.execPath, import.meta.filename, "isolated"];
  process.exit(spawnSync("unshare", args, { stdio: "inherit" }).status ?? 1);
}
const { default: t } = await import("tap");
const options = { skip, timeout: 120_000 };
t.setTimeout(240_000);

const agent: HostOutline = { role: "agent", name: "a1", address: "192.0.2.5", settings: {} };
const shell = (script: string) => runCommand("sh", ["-ec", script], { platform });

async function warnings(program: "ip" | "nft", probed: ProbeResults = {}, host = agent): Promise<string[]> {
  const runProgram: RunProgram = async (name, args) =>
    name === program ? tryCommand(name, args, { platform }) : { exitCode: 127, stdout: "", stderr: "" };
  const checks = await checkSurroundings(host, { platform, runProgram, probed });
  const found = checks.filter(({ name, result }) => result !== "ok" && name !== "proxy variables");
  return found.map(({ detail, remedy }) => `${detail}; ${remedy}`);
}

async function load(table: string): Promise<void> {
  await runCommand("nft", ["-f", "-"], { input: `flush ruleset\ntable inet site {\n${table}\n}\n`, platform });
}

function chain(hook: string, rules: string, policy = "drop"): string {
  return `chain ${hook} {\ntype filter hook ${hook} priority 0; policy ${policy}\n${rules}\n}\n`;
}

if (!skip) {
  await shell(`ip link set lo up
    ip link add eth0 up type veth peer name tailscale0; ip link set tailscale0 up
    ip address add 192.0.2.5/24 dev eth0; ip route add default via 192.0.2.1`);
}

t.test("a routing table counts if the kernel's lookup takes it", options, async (t) => {
  const after = (script: string) => shell(script).then(() => warnings("ip"));
  t.same(await after("ip route add 10.244.7.0/24 dev tailscale0 table 52"), [], "no rule leads to it");
  t.match(await after("ip rule add priority 5270 lookup 52"), [/table 52 sends 10.244.7.2 through tailscale0/]);
  t.same(await after("ip route flush table 52; ip route add 100.64.0.0/10 dev tailscale0 table 52"), []);
  t.match(await after("ip route add 10.96.8.0/24 dev tailscale0 table 52"), [/inside --service-cidr/]);
  const [exitNode = ""] = await after("ip route flush table 52; ip route add default dev tailscale0 table 52");
  t.same(await after(/`(.*)`/.exec(exitNode)?.[1] ?? "false"), [], "the remedy for an exit node works");
  await shell("ip rule del priority 5269");
  t.same(await after("ip rule add priority 5269 lookup main suppress_prefixlength 0"), [], "as wg-quick does");
  t.match(await after("ip rule add priority 100 from 192.0.2.5 lookup 52"), [/priority 99/], "a rule for the source");
  await shell("ip route flush table 52");
});

t.test("a table of nftables must let the hosts in", options, async (t) => {
  const input = async (rules: string, objects = "", policy = "drop") => {
    await load(`${objects}\n${chain("input", `iif lo accept; iifname "cni0" accept; ${rules}`, policy)}`);
    return warnings("nft");
  };
  t.match(await input("tcp dport { 22, 10250-10256 } accept"), [
    /allows 8472.udp; nft insert rule inet site input ip saddr HOSTS_SUBNET accept/,
  ]);
  t.match(await input("counter reject", "", "accept"), [/table site denies/]);
  t.same(await input("ip saddr { 192.0.2.0/24, 10.1.0.0/24 } accept"), []);
  t.same(await input("tcp dport 23 drop", "", "accept"), []);
  t.same(await input('iifname "eth*" accept'), []);
  const ports = 'set ports { type inet_service; flags interval; elements = { 8472 comment "vx", 10250-10256 }; }';
  t.same(await input("meta l4proto { tcp, udp } th dport @ports accept", ports), []);
  t.match(await input("tcp dport @ports accept", ports), [/allows 8472.udp;/]);
  t.match(await input("ip saddr @hosts accept", "set hosts { type ipv4_addr; }"), [/denies/], "an empty set");
  t.match(await input("meta l4proto . th dport { tcp . 10250, udp . 10256, udp . 8472 } accept"), [
    /allows 10256.tcp;/,
  ]);
  const trusted = "chain trusted { accept; }";
  t.same(await input("ip saddr 192.0.2.0/24 jump trusted", trusted), []);
  const verdicts = "th dport vmap { 8472 : accept, 10250 : drop, 10256 : jump trusted }";
  t.match(await input(verdicts, trusted), [/allows 10250.tcp;/]);
  t.same(await warnings("nft", { inbound: new Map([["10250/tcp", true]]) }), [], "a peer's connection decides");
});

t.test("it must also let the pods' traffic pass", options, async (t) => {
  const found = (hook: string, rules = "", host = agent) =>
    load(chain(hook, rules)).then(() => warnings("nft", {}, host));
  t.match(await found("forward"), [/drops the pods' traffic; nft insert rule inet site forward ip saddr 10.244/]);
  t.match(await found("input", "ip saddr 192.0.2.0/24 accept"), [/requests to DNS/]);
  t.same(await found("forward", "ip saddr 10.244.0.0/16 accept"), []);
  t.same(await found("forward", "", { ...agent, role: "server" }), [], "it runs no pods");
  t.match(await found("output", "ip daddr 10.0.0.0/8 tcp dport 22 accept"), [/denies outgoing/]);
  t.same(await found("output", "ip daddr 10.0.0.0/8 accept"), []);
});

/** @returns a function that runs a script in its namespace */
async function addPod(t: Test, host: number): Promise<(script: string) => Promise<string>> {
  const pod = spawn("unshare", ["--net", "sh", "-c", "echo; exec cat"]);
  t.teardown(() => void pod.kill());
  await once(pod.stdout, "data");
  await shell(`ip link add veth${host} up master cni0 type veth peer name eth0 netns ${pod.pid}`);
  const inside = (script: string) =>
    runCommand("nsenter", [`--net=/proc/${pod.pid}/ns/net`, "sh", "-ec", script], { platform });
  await inside(`ip link set eth0 up; ip address add 10.244.0.${host}/24 dev eth0; ip route add default via 10.244.0.1`);
  return inside;
}

t.test("connections of pods decide, and the rules only explain", options, async (t) => {
  await load("");
  t.same(await probePods(platform, agent), {}, "no pod, no result");
  await shell("ip link add cni0 up address 02:00:00:00:00:01 type bridge; ip address add 10.244.0.1/24 dev cni0");
  for (const [address, port] of Object.entries({ "10.96.0.10": 53, "10.96.0.1": 443 })) {
    await shell(`ip address add ${address} dev lo`);
    const server = createServer((socket) => socket.destroy());
    await once(server.listen(port, address), "listening");
    t.teardown(() => void server.close());
  }
  const inFirstPod = await addPod(t, 2);
  await addPod(t, 3);

  const obscure = "ip saddr 192.0.2.0/24 accept; meta mark != 7 accept";
  await load(["input", "forward", "output"].map((hook) => chain(hook, obscure)).join(""));
  t.equal((await warnings("nft")).length, 3, "the rules alone are misread");
  const working = await probePods(platform, agent);
  t.strictSame(working, { toServices: true, fromHost: true, betweenPods: true });
  t.same(await warnings("nft", working), []);

  await load(chain("input", 'iifname "cni0" tcp dport 53 reject with tcp reset', "accept"));
  t.match(checkPodPaths(await probePods(platform, agent)), [
    { result: "warning", detail: /fail from a pod to DNS and the API$/ },
  ]);
  await load(chain("output", "oif lo accept; ct state established,related accept; reject"));
  const rejected = await probePods(platform, agent);
  t.has(rejected, { toServices: true, fromHost: false });
  t.match(await warnings("nft", rejected), [/table site denies outgoing/]);
  t.equal(await inFirstPod("ss -Hltn"), "", "no listener is left");

  await shell("iptables -N TRIARCH-POLICY; iptables -A TRIARCH-POLICY -d 10.244.0.2/31 -j DROP");
  t.same(await probePods(platform, agent), {}, "isolated pods prove nothing");
});

t.test("ufw is read under another LANGUAGE", async (t) => {
  // Python's gettext, which ufw uses, takes the first of these variables that is set.
  const ufw = `#!/bin/sh
    case "\${LANGUAGE:-\${LC_ALL:-$LANG}}" in fr*) echo "État : actif";; *) echo "Status: active";; esac`;
  const env = { PATH: t.testdir({ ufw }), LANGUAGE: "fr", LANG: "fr_FR.UTF-8" };
  chmodSync(`${env.PATH}/ufw`, 0o755);
  const run = programRunner({ ...platform, process: { ...platform.process, env } });
  t.match(await checkUfw(agent, run, {}), [{ result: "warning", detail: "ufw is active" }]);
});
