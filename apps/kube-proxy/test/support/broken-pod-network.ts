// The pod network of a node of lab-cluster.ts breaks while the node responds. Started by broken-pod-network.test.ts.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import t, { type Test } from "tap";
import type { EndpointSlice, NetworkPolicy } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { addNode, addService, hostIps, setEndpoint, startLabApi, startProxy } from "./lab-cluster.ts";
import { eventually, kill, Peer, shell, startIn } from "./lab.ts";

const slow = { timeout: 200_000 };
t.setTimeout(600_000);
const folder = await mkdtemp(join(tmpdir(), "broken-pod-network-"));
const { client, close } = await startLabApi(folder);
const nodes = ["n1", "n2", "n3"] as const;
type NodeName = (typeof nodes)[number];
await Promise.all(nodes.map((node, index) => addNode(client, folder, node, ["abc".charAt(index)])));
await setEndpoint(client, "kubernetes", hostIps.server);
const [web, web6] = ["10.96.0.80", "fd00:96::80"];
const ports = [8080, 7070].map((port) => ({ name: `p${port}`, port }));
await addService(client, "web", { ipFamilyPolicy: "RequireDualStack", clusterIP: web, clusterIPs: [web, web6], ports });
for (const [addressType, pattern] of Object.entries({ IPv4: "10.244.N.2", IPv6: "fd00:244:0:N::2" })) {
  const labels = { "kubernetes.io/service-name": "web" };
  const metadata = { namespace: "default", name: addressType.toLowerCase(), labels };
  const endpoints = nodes.map((nodeName) => ({ nodeName, addresses: [pattern.replace("N", nodeName.slice(1))] }));
  await client.create<EndpointSlice>(resourceRefs.endpointSlices, { metadata, addressType, endpoints, ports });
}

const policies = {
  group: "networking.k8s.io",
  version: "v1",
  resource: "networkpolicies",
  kind: "NetworkPolicy",
  namespaced: true,
};
const onRouter = (script: string) => runCommand("sh", ["-ec", script], { platform });
const tunnelFilter = "FORWARD -o lan2 -p udp --dport 4789 -j DROP";
await onRouter(`iptables -I ${tunnelFilter}`);
const proxies = nodes.map((name) => startProxy(folder, name));
const [a, b, c, n1] = [new Peer("a"), new Peer("b"), new Peer("c"), new Peer("n1")];
t.teardown(async () => {
  await Promise.all([...proxies, ...[a, b, c, n1].map((peer) => peer.process)].map(kill));
  await close();
  await rm(folder, { recursive: true });
});

const readyz = n1.get("http://127.0.0.1:10249/readyz");
const reported = (pattern: RegExp) =>
  eventually(() => readyz().then((text) => (pattern.test(text) ? "reported" : text)), "reported");

/** The numbers of the nodes to which a node's rules lead, such as "[12]". */
async function used(node: NodeName, tool = "iptables"): Promise<string> {
  const rules = await shell(node, `${tool}-save -t nat`);
  return `[${[...rules.matchAll(/web:p8080 -> \S+(\d)(?:\.|::)2\]?:8080/g)].map(([, number]) => number).join("")}]`;
}

const uses = (node: NodeName, expected: string, tool?: string) => eventually(() => used(node, tool), expected);

async function allSucceed(t: Test, pod: Peer, address = web): Promise<void> {
  const responses = [];
  for (let count = 0; count < 20; count++) responses.push(await pod.tcp(address)());
  t.same(
    responses.filter((response) => !response.includes(" from ")),
    [],
    "no request fails",
  );
}

async function recovers(t: Test): Promise<void> {
  for (const node of nodes) await uses(node, "[123]");
  await eventually(readyz, "ok");
  await allSucceed(t, a);
}

await t.test("the tunnel's port is closed from the start", slow, async (t) => {
  await reported(/pods of n3: the VXLAN tunnel carries nothing; open 4789\/udp/);
  await Promise.all([uses("n1", "[12]"), uses("n1", "[12]", "ip6tables"), uses("n3", "[3]")]);
  await allSucceed(t, a);
  await allSucceed(t, a, web6);
  await allSucceed(t, c);
  await onRouter(`iptables -D ${tunnelFilter}`);
  await recovers(t);
});

await t.test("a node with a direct route drops what it should forward", slow, async (t) => {
  await shell("n2", "iptables -I FORWARD ! -i cni0 -j DROP");
  t.equal(await a.tcp("10.244.2.2")(), "timeout");
  await reported(/pods of n2: a firewall there drops forwarded packets/);
  await Promise.all([uses("n1", "[13]"), uses("n2", "[2]")]);
  await allSucceed(t, a);
  await allSucceed(t, b);
  t.equal(await used("n1", "ip6tables"), "[123]", "the other family works, and stays");
  await shell("n2", "iptables -D FORWARD ! -i cni0 -j DROP");
  await recovers(t);
});

await t.test("a policy and closed probe ports cost no endpoint", slow, async (t) => {
  await eventually(a.hold(web), "b from");
  const metadata = { namespace: "default", name: "deny" };
  const spec = { podSelector: { matchLabels: { app: "c" } } };
  await client.create<NetworkPolicy>(policies, { metadata, spec });
  await eventually(a.tcp("10.244.3.2"), "timeout");
  const filter = "PREROUTING -p tcp --dport 10250:10256 -j DROP";
  await shell("n2", `iptables -t raw -I ${filter}`);
  const seen = new Set<string>();
  for (let step = 0; step < 20; step++) seen.add(await delay(500).then(() => used("n1")));
  t.same([...seen], ["[123]"]);
  await reported(/a firewall drops the probes of n2, whose pods respond; open 10256\/tcp/);
  t.notMatch(await readyz(), /cannot reach/);
  t.equal(await a.held()(), "open");
  await shell("n2", `iptables -t raw -D ${filter}`);
  await client.delete(policies, metadata);
  await eventually(a.tcp("10.244.3.2"), "c from");
  await recovers(t);
});

await t.test("a link with 2.5 s of delay keeps its connections", slow, async (t) => {
  await eventually(a.hold(web), "b from");
  await shell("n2", "tc qdisc add dev eth0 root tbf rate 8mbit burst 32k latency 20s");
  const upload = startIn("n2", [fileURLToPath(new URL("saturate.ts", import.meta.url)), "10.1.1.1", "1000000", "2.5"]);
  await uses("n1", "[13]");
  await delay(9_000);
  t.same([await used("n1"), await a.held()(), await readyz()], ["[13]", "open", "ok"]);
  await kill(upload);
  await shell("n2", "tc qdisc del dev eth0 root");
  await recovers(t);
});

await t.test("a bridge has lost its route, and a route is overridden", slow, async (t) => {
  // kube-proxy would repair a bridge that is merely down.
  await shell("n3", "ip route del 10.244.3.0/24 dev cni0");
  await shell("n1", "ip route add blackhole 10.244.2.0/25");
  await reported(/pods of n2: this host has no route.*pods of n3: the bridge cni0 there is down/);
  await Promise.all([uses("n1", "[1]"), uses("n2", "[2]"), uses("n3", "[12]")]);
  await allSucceed(t, a);
  await allSucceed(t, b);
  await shell("n3", "ip route add 10.244.3.0/24 dev cni0 src 10.244.3.1");
  await shell("n1", "ip route del blackhole 10.244.2.0/25");
  await recovers(t);
});
