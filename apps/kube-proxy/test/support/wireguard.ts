// The hosts of lab-cluster.ts switch to WireGuard and back. This program plays their supervisors, and wireguard-go stands
// in for the kernel's module. Started by wireguard.test.ts.
import { spawn, type ChildProcess } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import type { Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { TunnelFiles } from "@triarch/wireguard";
import { hostsRef } from "../../src/wireguard/members.ts";
import { addNode, addService, hostIps, proxyArguments, setEndpoint, startLabApi } from "./lab-cluster.ts";
import { eventually, kill, Peer, shell } from "./lab.ts";

const slow = { timeout: 150_000 };
const names = ["n1", "n2", "n3", "server"] as const;
type Name = (typeof names)[number];

t.setTimeout(600_000);
const folder = await mkdtemp(join(tmpdir(), "wireguard-"));
const { client, close } = await startLabApi(folder, { advertise: hostIps.server });
await Promise.all([
  addNode(client, folder, "n1", ["a"]),
  addNode(client, folder, "n2", ["b"]),
  addNode(client, folder, "n3", ["c"]),
]);
await addService(client, "web", { type: "NodePort", clusterIP: "10.96.0.80" });
await setEndpoint(client, "web", "10.244.3.2");
const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
await client.create(
  {
    group: "apiextensions.k8s.io",
    version: "v1",
    resource: "customresourcedefinitions",
    kind: "CustomResourceDefinition",
    namespaced: false,
  },
  {
    metadata: { name: "hosts.triarch.dev" },
    spec: {
      group: hostsRef.group,
      scope: "Cluster",
      names: { plural: "hosts", kind: "Host" },
      versions: [{ name: hostsRef.version, served: true, storage: true, schema }],
    },
  },
);

const dirOf = (name: Name): string => join(folder, `${name}-wireguard`);
const certificate = join(folder, "certificate");
await writeFile(certificate, "first");
/** Each host has its own /run, for the control socket of wireguard-go. A process keeps each such mount namespace. */
const devices = new Map<Name, ChildProcess>();
const proxies = new Map<Name, ChildProcess>();
const enter = (name: Name): string[] => ["nsenter", `--target=${devices.get(name)?.pid}`, "--mount", "--net"];
const onHost = (name: Name, script: string): Promise<string> =>
  runCommand("env", [...enter(name), "sh", "-ec", script], { platform: systemPlatform });
for (const name of names) {
  const script =
    "mkdir -p /run/wireguard; mount -t tmpfs tmpfs /run/wireguard; while :; do wireguard-go -f triarch-wg; done";
  devices.set(name, spawn("ip", ["netns", "exec", name, "sh", "-c", script], { stdio: "ignore" }));
  await eventually(() => shell(name, "ip -o link show triarch-wg >/dev/null && echo up").catch(String), "up");
}

async function restart(name: Name, ...flags: string[]): Promise<void> {
  await kill(proxies.get(name));
  const own = ["--wireguard-dir", dirOf(name), "--wireguard-certificate", certificate];
  const ports = name === "server" ? ["--direct-ports", "9090"] : [];
  const args = proxyArguments(folder, name, ...own, ...ports, ...flags);
  proxies.set(name, spawn("env", [...enter(name), process.execPath, ...args], { stdio: ["ignore", 2, 2] }));
}

async function publish(name: Name): Promise<void> {
  const key = await new TunnelFiles(systemPlatform, dirOf(name)).readRequest();
  if (key === undefined) return;
  const isServer = name === "server";
  const uid = isServer ? undefined : (await client.get<Node>(resourceRefs.nodes, { name })).metadata?.uid;
  const host = {
    apiVersion: "triarch.dev/v1alpha1",
    kind: "Host",
    metadata: { name, ownerReferences: isServer ? [] : [{ apiVersion: "v1", kind: "Node", name, uid }] },
    status: { wireguard: { ...key, address: hostIps[name], ...(isServer && { directPorts: [9090] }) } },
  };
  await client.patch(hostsRef, { name }, host, { type: "apply" });
}
const publisher = setInterval(() => names.forEach((name) => void publish(name).catch(() => undefined)), 200);

for (const name of names) await restart(name);
const peers = ["a", "b", "c", "n3", "server", "outside"].map((name) => new Peer(name));
const [a, , c, , server, outside] = peers as [Peer, Peer, Peer, Peer, Peer, Peer];
t.teardown(async () => {
  clearInterval(publisher);
  await Promise.all([...proxies.values(), ...devices.values(), ...peers.map((peer) => peer.process)].map(kill));
  await close();
  await rm(folder, { recursive: true });
});

const deviceTo = (name: Name, ip: string) => async () =>
  /dev (\S+)/.exec(await shell(name, `ip route get ${ip}`).catch(String))?.[1] ?? "";
const isSealed = (name: Name) => () => shell(name, "iptables -S TRIARCH-SEALED").catch(String);
async function awaitAllPaths(): Promise<void> {
  await eventually(a.tcp("10.244.2.2"), "b from 10.244.1.2");
  await eventually(a.tcp("10.244.3.2"), "c from 10.244.1.2");
  await eventually(a.udp("fd00:244:0:3::2", 8080), "c from fd00:244:0:1::2");
  await eventually(a.tcp(hostIps.n3), `n3 from ${hostIps.n1}`);
  await eventually(server.tcp("10.96.0.80", 80), "c from");
  await eventually(outside.tcp(hostIps.n1, 30_080), "c from");
  await eventually(c.tcp(hostIps.server, 9090), `server from ${hostIps.n3}`);
}

await t.test("a pair switches when both its hosts have the setting, and keeps its connections", slow, async (t) => {
  await awaitAllPaths();
  await eventually(a.hold("10.244.3.2"), "c from");
  for (const name of ["n1", "n3"] as const) await restart(name, "--wireguard");
  await eventually(deviceTo("n1", "10.244.3.2"), "triarch-wg");
  await awaitAllPaths();
  t.equal(await deviceTo("n1", "10.244.2.2")(), "eth0", "the direct route to a host without the setting stays");
  t.notMatch(await isSealed("n1")(), /^-N/);
  for (const name of ["n2", "server"] as const) await restart(name, "--wireguard");
  for (const name of names) await eventually(isSealed(name), "-N");
  await awaitAllPaths();
  t.equal(await a.echo()(), "echo");
});

await t.test("only WireGuard and a server's own ports cross the network", slow, async (t) => {
  const between = "-m iprange --src-range 10.1.1.11-10.1.1.20 -d 10.1.2.13";
  await runCommand(
    "sh",
    [
      "-ec",
      `iptables -N OTHER; iptables -A OTHER -p udp --dport 51820 -j RETURN
    iptables -A OTHER -p tcp --sport 9090 -j RETURN; iptables -A OTHER -j DROP; iptables -I FORWARD ${between} -j OTHER`,
    ],
    { platform: systemPlatform },
  );
  await awaitAllPaths();
  await onHost("n1", "ip link del triarch-wg; ip route flush table all proto 98; ip route add default via 10.1.1.1");
  await awaitAllPaths();
  t.match(
    await runCommand("iptables", ["-vS", "OTHER"], { platform: systemPlatform }),
    "-c 0 0 -j DROP",
    "also while the device and its routes were gone",
  );
});

await t.test("a packet with a forged source reaches no pod", slow, async (t) => {
  await shell("n1", "echo 0 | tee /proc/sys/net/ipv4/conf/*/rp_filter; iptables -P FORWARD ACCEPT");
  await shell("a", "iptables -A INPUT -p udp --dport 4711");
  await shell("outside", `ip route add 10.244.1.0/24 via ${hostIps.n1}`);
  for (const source of ["10.244.3.2", hostIps.n3, "250.1.2.13"]) {
    await shell("outside", `iptables -t nat -I POSTROUTING -p udp -j SNAT --to-source ${source}; conntrack -F 2>&1`);
    await outside.udp("10.244.1.2", 4711)();
  }
  t.match(await shell("n1", "iptables -vS TRIARCH-SEAL-ARRIVING"), /(-c 1 \d+ -j DROP[^]*){3}/);
  t.match(await shell("a", "iptables -vS INPUT"), "--dport 4711 -c 0 0");
});

await t.test("nor does one after a reboot, while the API is unreachable", slow, async (t) => {
  const toApi = (action: string) =>
    runCommand("iptables", [action, "INPUT", "-s", hostIps.n1, "-p", "tcp", "-j", "DROP"], {
      platform: systemPlatform,
    });
  await toApi("-I");
  await kill(proxies.get("n1"));
  await shell("n1", "iptables -F; iptables -X; ip6tables -F; ip6tables -X");
  const forge = async () => {
    await shell("outside", "conntrack -F 2>&1");
    await outside.udp("10.244.1.2", 4711)();
    return shell("a", "iptables -vS INPUT; iptables -Z");
  };
  t.match(await forge(), "--dport 4711 -c 1 ", "without rules, it arrives");
  await shell("n1", "while ip rule del pref 981; do :; done 2>/dev/null");
  /** What the network between the hosts has seen of a pod's packet to another host. */
  const leak = async () => {
    await runCommand("iptables", ["-Z", "OTHER"], { platform: systemPlatform });
    await a.udp(hostIps.n3, 4712)();
    return runCommand("iptables", ["-vS", "OTHER"], { platform: systemPlatform });
  };
  t.notMatch(await leak(), "-c 0 0 -j DROP", "without rules, it leaves in plain text");
  await restart("n1", "--wireguard");
  await eventually(isSealed("n1"), "-N");
  t.match(await leak(), "-c 0 0 -j DROP");
  t.match(await forge(), "--dport 4711 -c 0 0");
  t.notMatch(await shell("n1", "iptables -S"), "TRIARCH-FORWARD", "the other rules wait for the API");
  await toApi("-D");
  await eventually(() => shell("n1", "iptables -S TRIARCH-FORWARD").catch(String), "-N");
  await awaitAllPaths();
  t.match(
    await shell("n1", "iptables -S FORWARD"),
    /^-P .*\n-A FORWARD -j TRIARCH-SEAL-FORWARD\n/,
    "the seal stays first",
  );
});

await t.test("a new certificate brings a new key", slow, async (t) => {
  const keys = () =>
    Promise.all(names.map(async (name) => (await onHost(name, "wg show triarch-wg public-key")).trim()));
  const before = await keys();
  await writeFile(certificate, "second");
  // All hosts share the file. A peer is absent while its key is replaced, which the next test would take for its removal.
  await eventually(async () => {
    const [now, shown] = [await keys(), await onHost("n1", "wg show triarch-wg")];
    return String(
      now.every((key) => !before.includes(key) && shown.includes(key)) && !before.some((key) => shown.includes(key)),
    );
  }, "true");
  await awaitAllPaths();
  t.equal(await a.echo()(), "echo");
});

await t.test("a host whose Node is deleted is dropped", slow, async (t) => {
  await client.delete(resourceRefs.nodes, { name: "n2" });
  await kill(proxies.get("n2"));
  await eventually(async () => String((await onHost("n1", "wg show triarch-wg")).includes(hostIps.n2)), "false");
  t.notMatch(await a.tcp("10.244.2.2")(), "b from");
});

await t.test("on the way back, a host keeps the tunnel for those that still need it", slow, async (t) => {
  await runCommand("iptables", ["-F", "OTHER"], { platform: systemPlatform });
  for (const name of ["n1", "server"] as const) await restart(name);
  await eventually(isSealed("n1"), "CommandError");
  t.equal(await deviceTo("n1", "10.244.3.2")(), "triarch-wg");
  await restart("n3");
  await eventually(deviceTo("n1", "10.244.3.2"), "triarch-vx");
  await eventually(a.tcp("10.244.3.2"), "c from 10.244.1.2");
  t.equal(await a.echo()(), "echo");
  t.ok(existsSync(dirOf("n1")), "the key stays while the other routing settles");
});
