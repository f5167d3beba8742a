// Real kube-proxy processes, CNI plugins and iptables on the hosts of lab-cluster.ts. Started by node-network.test.ts.
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t, { type Test } from "tap";
import type { EndpointSlice, Event, NetworkPolicy, NetworkPolicySpec } from "@triarch/apimachinery";
import { loadBalancerCondition, onHostsReason } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { HostPortFile, type HostPortPod } from "@triarch/cni";
import { runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { addNode, addService, hostIps, setEndpoint, startLabApi, startProxy } from "./lab-cluster.ts";
import { eventually, kill, Peer, proxyProgram, shell, type Probe } from "./lab.ts";

const slow = { timeout: 300_000 };
t.setTimeout(600_000);
const folder = await mkdtemp(join(tmpdir(), "node-network-"));
const { client, close } = await startLabApi(folder);
await Promise.all([
  addNode(client, folder, "n1", ["a", "b"]),
  addNode(client, folder, "n2", ["d"]),
  addNode(client, folder, "n3", ["c"]),
]);
await setEndpoint(client, "kubernetes", hostIps.server);
await addService(client, "web", {
  type: "LoadBalancer",
  ipFamilyPolicy: "RequireDualStack",
  clusterIP: "10.96.0.80",
  clusterIPs: ["10.96.0.80", "fd00:96::80"],
});
await setEndpoint(client, "web", "fd00:244:0:3::2");
await setEndpoint(client, "web", "10.244.3.2");

// The server's address is not the one that its kernel would choose as a source.
await shell(
  "server",
  `ip addr flush dev eth0 scope global; for ip in 10.1.1.21 ${hostIps.server}; do ip addr add $ip/24 dev eth0; done
  ip route add 10.1.0.0/16 via 10.1.1.1`,
);

const hostState = (host: string): Promise<string> =>
  shell(
    host,
    `(iptables-save; ip6tables-save) | grep -E '^-A|^:(KUBE|TRI|CNI)' | sort; ip route; ip -6 route; ip -4 -br addr; cd /proc/sys/net
    cat ipv4/ip_forward ipv4/conf/all/route_localnet ipv6/conf/all/forwarding ipv6/conf/eth0/accept_ra`,
  );
const foreignRules =
  "iptables -t nat -N KUBE-SERVICES; iptables -t nat -A KUBE-SERVICES -d 10.43.0.1 -j RETURN; iptables -t nat -A OUTPUT -j KUBE-SERVICES";
for (const host of ["server", "n2"]) await shell(host, foreignRules);
// n2 and the outsider also share a public network, and the outsider routes the cluster's ranges to n2.
const [publicIp, publicIpv6] = ["203.0.113.12", "2001:db8::12"];
await shell(
  "n2",
  `ip link add pub up type veth peer name pub netns outside; ip addr add ${publicIp}/24 dev pub; ip addr add ${publicIpv6}/64 dev pub`,
);
await shell(
  "outside",
  `ip link set pub up; ip addr add 203.0.113.99/24 dev pub; ip addr add 2001:db8::99/64 dev pub
  for range in 10.244.2.0/24 10.96.0.0/16; do ip route add $range via ${publicIp}; done`,
);
await eventually(
  async () => String((await shell("n2", "ip -6 route show dev pub")).match(/fe80.*/)?.[0].includes("linkdown")),
  "false",
);
// The pod d has its hostPort from portmap.
const before = { server: await hostState("server"), n2: (await hostState("n2")).replaceAll(/^.*CNI-.*\n/gm, "") };

const hostPortFile = new HostPortFile(systemPlatform, join(folder, "n2"));
function publish(ports: HostPortPod["ports"], isComplete = true): void {
  const pod = { namespace: "default", name: "d", uid: "d", ips: ["10.244.2.2", "fd00:244:0:2::2"], ports };
  hostPortFile.write({ pods: [pod], isComplete, writtenAtMs: performance.now() });
}
const to8080 = (hostPort: number) => ["tcp", "udp"].map((protocol) => ({ hostPort, containerPort: 8080, protocol }));
// As after a roll-back and another upgrade, the list is outdated until the kubelet has written it.
publish([]);

const proxies = new Map((["n1", "n2", "n3", "server"] as const).map((name) => [name, startProxy(folder, name)]));
const peers = [
  new Peer("a"),
  new Peer("b"),
  new Peer("c"),
  new Peer("server"),
  new Peer("outside"),
  new Peer("d"),
] as const;
const [a, b, c, apiServer, outside, d] = peers;
t.teardown(async () => {
  await Promise.all([...proxies.values(), ...peers.map((peer) => peer.process)].map(kill));
  await rm(folder, { recursive: true });
});

async function expect(t: Test, what: string, probe: Probe, expected: string): Promise<void> {
  t.match(await eventually(probe, expected), expected, what);
}

await t.test("pods, Services and DNS", slow, async (t) => {
  await expect(t, "across subnets, with the pod's own address", a.tcp("10.244.3.2"), "c from 10.244.1.2");
  await expect(t, "over IPv6", a.tcp("fd00:244:0:3::2"), "c from fd00:244:0:1::2");
  await expect(t, "egress is masqueraded", c.tcp(hostIps.outside), `outside from ${hostIps.n3}`);
  await expect(t, "cluster IP", a.tcp("10.96.0.80", 80), "c from 10.244.1.2");
  await expect(t, "IPv6 cluster IP", a.tcp("fd00:96::80", 80), "c from fd00:244:0:1::2");
  await expect(t, "hairpin", c.tcp("10.96.0.80", 80), "c from");
  await expect(t, "node port", outside.tcp(hostIps.n2, 30080), "c from");
  await expect(t, "DNS", a.dns("web.default.svc.cluster.local"), "10.96.0.80");
});

await t.test("a server without a worker", slow, async (t) => {
  await expect(t, "routes directly in its subnet", apiServer.tcp("10.244.1.2"), `a from ${hostIps.server}`);
  await expect(t, "reaches a Service in another subnet", apiServer.tcp("10.96.0.80", 80), "c from");
  await expect(t, "has node ports on loopback", apiServer.tcp("127.0.0.1", 30080), "c from");
  t.equal(await outside.tcp(hostIps.server, 30080)(), "ECONNREFUSED", "but not for other hosts");
});

await t.test("a subnet is routed directly only while it carries pod addresses", slow, async (t) => {
  const device = (host: string, cidr: string) => async () =>
    /dev (\S+)/.exec(await shell(host, `ip route show ${cidr}`))?.[1] ?? "none";
  await expect(t, "between nodes", device("n1", "10.244.2.0/24"), "eth0");
  // As a cloud does. The restart makes the hosts probe now, and not within a minute.
  const filter = "FORWARD -i lan1 -o lan1 -s 10.244.0.0/16 -j DROP";
  const restart = async (...names: ("n1" | "n2" | "server")[]): Promise<void> => {
    for (const name of names) {
      await kill(proxies.get(name));
      proxies.set(name, startProxy(folder, name));
    }
  };
  await runCommand("sh", ["-ec", `echo 1 > /proc/sys/net/bridge/bridge-nf-call-iptables; iptables -I ${filter}`], {
    platform: systemPlatform,
  });
  await restart("n1", "n2", "server");
  await expect(t, "one node falls back", device("n1", "10.244.2.0/24"), "triarch-vx");
  await expect(t, "and the other", device("n2", "10.244.1.0/24"), "triarch-vx");
  await expect(t, "pods reach each other", a.tcp("10.244.2.2"), "d from 10.244.1.2");
  await expect(t, "the server reaches pods through the tunnel", apiServer.tcp("10.244.1.2"), "a from 250.1.1.20");
  await runCommand("iptables", ["-D", ...filter.split(" ")], { platform: systemPlatform });
  await expect(t, "the direct route returns", device("n1", "10.244.2.0/24"), "eth0");
  await expect(t, "for the server too", apiServer.tcp("10.244.1.2"), `a from ${hostIps.server}`);
});

await t.test("the tunnel accepts only the cluster's hosts", slow, async (t) => {
  // The outsider builds the tunnel that a host would have, and sends a packet to the pod c.
  await shell(
    "outside",
    `ip link add forged type vxlan id 98 remote ${hostIps.n3} dstport 4789 && ip link set forged up &&
    ip route add 10.244.3.2 dev forged && ip neigh add 10.244.3.2 lladdr 0e:74:0a:01:02:0d dev forged`,
  );
  const dropped: Probe = async () => {
    await shell("outside", "bash -c 'echo > /dev/udp/10.244.3.2/9'");
    return String(/^ +[1-9]\d* +\d+ DROP/m.test(await shell("n3", "iptables -nvxL TRIARCH-TUNNEL")));
  };
  await expect(t, "its packets are dropped", dropped, "true");
  t.match(await shell("n3", "iptables -S TRIARCH-TUNNEL"), new RegExp(`-s ${hostIps.n1}/32 -j RETURN`));
  await shell("outside", "ip link del forged");
});

await t.test("a UDP flow follows an endpoint change", slow, async (t) => {
  await expect(t, "before", a.udp("10.96.0.80", 80), "c from");
  await setEndpoint(client, "web", "10.244.1.3");
  await expect(t, "after, on the same bridge", a.udp("10.96.0.80", 80), "b from");
  await setEndpoint(client, "web", "10.244.3.2");
});

const saved = (host: string, part: string) => async () =>
  String((await shell(host, "iptables-save; ip6tables-save")).includes(part));
const fetchOn = (host: string, path: string): Promise<string> =>
  shell(host, `busybox wget -qO- http://127.0.0.1:10249${path}`);

await t.test("hostPorts", slow, async (t) => {
  await expect(t, "portmap's rules stay until the kubelet has listed its pods", outside.hold(hostIps.n2), "d from");
  t.equal(await outside.udp(hostIps.n2, 53)(), "timeout", "a flow that begins before its port");
  const odd = ["127.0.0.1", "1.2.3.4 -j ACCEPT\n-F"].map((hostIp) => ({
    hostIp,
    hostPort: 444,
    containerPort: 8080,
    protocol: "tcp",
  }));
  publish([{ hostPort: 7070, containerPort: 7070, protocol: "tcp" }, ...to8080(53), ...odd]);
  await expect(t, "they are replaced", saved("n2", "CNI-DN-"), "false");
  t.equal(await outside.echo()(), "echo", "and their connection goes on");
  for (const protocol of ["tcp", "udp"] as const) {
    await expect(
      t,
      `${protocol} keeps the client's address`,
      outside[protocol](hostIps.n2, 53),
      `d from ${hostIps.outside}`,
    );
    await expect(t, `${protocol} over IPv6`, outside[protocol](publicIpv6, 53), "d from 2001:db8::99");
  }
  await expect(t, "from the pod itself", d.tcp(hostIps.n2, 53), "d from 10.244.2.1");
  await expect(t, "port 53 does not capture cluster DNS", d.dns("web.default.svc.cluster.local"), "10.96.0.80");
  t.match(await shell("n2", "bash -c 'cat </dev/tcp/127.0.0.1/444'"), "d from", "on loopback");
  t.equal(await outside.tcp(hostIps.n2, 444)(), "ECONNREFUSED", "and only there");
});

await t.test("behind a firewall, an outsider reaches only what is published", slow, async (t) => {
  await shell("n2", "iptables -A INPUT -i pub -j REJECT");
  await expect(t, "a node port", outside.tcp(publicIp, 30080), "c from");
  await expect(t, "a hostPort, although the policy is DROP", outside.tcp(publicIp, 53), "d from");
  await shell("n2", "sysctl -qw net.ipv4.icmp_ratelimit=0; iptables -A FORWARD -i pub -j REJECT");
  await expect(t, "but not where a rule denies it", outside.tcp(publicIp, 53), "ECONNREFUSED");
  const inside = [
    outside.tcp("10.244.2.2"),
    outside.tcp("10.96.0.80", 80),
    outside.dns("web.default.svc.cluster.local"),
  ] as const;
  for (const probe of [...inside, outside.tcp(publicIp, 10256)]) await expect(t, "closed", probe, "ECONNREFUSED");

  await kill(proxies.get("n2"));
  proxies.set("n2", startProxy(folder, "n2", "--nodeport-addresses=primary", "--pod-client-cidrs=203.0.113.99"));
  await expect(t, "an admitted network reaches pods", inside[0], "d from 203.0.113.99");
  await expect(t, "cluster IPs", inside[1], "c from");
  await expect(t, "and DNS", inside[2], "10.96.0.80");
  await shell("n2", "iptables -D INPUT -i pub -j REJECT; iptables -D FORWARD -i pub -j REJECT");
  for (const port of [53, 30080]) {
    for (const ip of [publicIp, publicIpv6])
      await expect(t, `${ip} was not chosen`, outside.tcp(ip, port), "ECONNREFUSED");
    await expect(t, "the node's address was", outside.tcp(hostIps.n2, port), port === 53 ? "d from" : "c from");
  }
  const { frontends } = JSON.parse(await fetchOn("n2", "/frontends")) as { frontends: { kind: string }[] };
  t.same(frontends[0], {
    kind: "nodePort",
    owner: "default/web",
    protocol: "TCP",
    port: 30080,
    addresses: [hostIps.n2],
  });
  t.match(
    frontends.find(({ kind }) => kind === "hostPort"),
    { owner: "default/d", port: 7070, addresses: ["127.0.0.1", hostIps.n2] },
  );
});

await t.test("outside changes are repaired", slow, async (t) => {
  await shell("n1", "iptables -t nat -F; iptables -F; ip link del triarch-vx; echo 0 > /proc/sys/net/ipv4/ip_forward");
  await shell("n3", "ip link del cni0");
  await shell("n2", `iptables -t nat -F; iptables -t nat -X; iptables -F; conntrack -F; ${foreignRules}`);
  await expect(t, "a hostPort, also for a client that kept sending", outside.udp(hostIps.n2, 53), "d from");
  await expect(t, "rules, tunnel, forwarding and bridge", a.tcp("10.96.0.80", 80), "c from");
  await expect(t, "the bridge's IPv6 address", a.tcp("fd00:96::80", 80), "c from");
  await expect(t, "its hairpin mode", c.tcp("10.96.0.80", 80), "c from");
});

await t.test("pods reach their own kubelet behind a host firewall", slow, async (t) => {
  const status = { daemonEndpoints: { kubeletEndpoint: { Port: 8080 } } };
  const server = new Peer("n1");
  t.teardown(() => kill(server.process));
  await expect(t, "without a firewall", a.tcp(hostIps.n1), "n1 from 10.244.1.2");
  await shell("n1", "iptables -A INPUT -p tcp --dport 8080 -j REJECT");
  await expect(t, "another port is closed", a.tcp(hostIps.n1), "ECONNREFUSED");
  await client.patch(resourceRefs.nodes, { name: "n1" }, { status }, { type: "merge", subresource: "status" });
  await expect(t, "the kubelet's port is open", a.tcp(hostIps.n1), "n1 from 10.244.1.2");
  await expect(t, "but not for other hosts", outside.tcp(hostIps.n1), "ECONNREFUSED");
  await shell("n1", "iptables -D INPUT -p tcp --dport 8080 -j REJECT");
});

await t.test("NetworkPolicy", slow, async (t) => {
  const ref = {
    group: "networking.k8s.io",
    version: "v1",
    resource: "networkpolicies",
    kind: "NetworkPolicy",
    namespaced: true,
  };
  const select = (app: string) => ({ podSelector: { matchLabels: { app } } });
  const create = (name: string, spec: NetworkPolicySpec) =>
    client.create<NetworkPolicy>(ref, { metadata: { namespace: "default", name }, spec });
  await create("ingress", { ...select("b"), ingress: [{ from: [select("c")], ports: [{ port: "http" }] }] });
  await expect(t, "a pod on the same node is blocked", a.tcp("10.244.1.3"), "timeout");
  await expect(t, "the selected peer is allowed", c.tcp("10.244.1.3"), "b from");
  await expect(t, "over IPv6 too", c.tcp("fd00:244:0:1::3"), "b from");
  await expect(t, "but not on another port", c.tcp("fd00:244:0:1::3", 9090), "timeout");
  await expect(t, "replies pass", b.tcp("10.244.1.2"), "a from");
  const to = [{ ipBlock: { cidr: "10.0.0.0/8", except: ["10.244.3.0/24"] } }];
  const dnsPorts = [{ protocol: "UDP", port: 53 }];
  await create("egress", {
    ...select("b"),
    policyTypes: ["Egress"],
    egress: [
      { to, ports: [{ port: 8000, endPort: 8100 }] },
      { to: [{ ipBlock: { cidr: "192.0.2.53/32" } }], ports: dnsPorts },
    ],
  });
  await expect(t, "an exception applies behind a Service", b.tcp("10.96.0.80", 80), "timeout");
  await expect(t, "the block is allowed", b.tcp(hostIps.outside), "outside from");
  t.notMatch(
    await b.dns("web.default.svc.cluster.local")(),
    "10.96.0.80",
    "a rule for another name server opens no DNS",
  );
  const coreDns = {
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "kube-system" } },
    podSelector: { matchLabels: { "k8s-app": "kube-dns" } },
  };
  await create("dns", { ...select("b"), policyTypes: ["Egress"], egress: [{ to: [coreDns], ports: dnsPorts }] });
  await expect(t, "DNS is allowed", b.dns("web.default.svc.cluster.local"), "10.96.0.80");
  await client.delete(ref, { namespace: "default", name: "ingress" });
  await expect(t, "a deleted policy no longer applies", a.tcp("10.244.1.3"), "b from");
});

await t.test("the health port names pods only to the cluster", slow, async (t) => {
  const [health, report] = ["healthz", "pod-network?cidr=10.244.1.0/24"].map(
    (path) => `http://${hostIps.n1}:10256/${path}`,
  );
  await expect(t, "a pod's host gets the report", c.get(report ?? ""), '{"');
  t.match(await outside.get(health ?? "")(), "lastUpdated");
  t.equal(await outside.get(report ?? "")(), "");
});

await t.test("a bad object gets an event and blocks nothing else", slow, async (t) => {
  const reasons =
    (name: string): Probe =>
    async () => {
      const fieldSelector = `involvedObject.name=${name}`;
      const { items } = await client.list<Event>(resourceRefs.events, { namespace: "default", fieldSelector });
      return items.map(({ type, reason }) => `${type} ${reason}`).join();
    };
  await client.create<EndpointSlice>(resourceRefs.endpointSlices, {
    metadata: { namespace: "default", name: "bad", labels: { "kubernetes.io/service-name": "web" } },
    addressType: "IPv4",
    endpoints: [{ addresses: ["10.244.3.2"] }],
    ports: [{ name: "tcp", port: 70_000 }],
  });
  await addService(client, "greedy", {
    externalIPs: [hostIps.n2, hostIps.server, "10.96.0.80"],
    ports: [80, 8080, 10_256].map((port) => ({ name: port === 80 ? "tcp" : `p${port}`, port })),
  });
  await setEndpoint(client, "greedy", "10.244.1.3");
  await expect(t, "the slice", reasons("bad"), "Warning InvalidObject");
  await expect(t, "the Service", reasons("greedy"), "Warning ReservedAddress");
  await expect(t, "a node's other ports can be used", a.tcp(hostIps.n2, 80), "b from");
  await expect(t, "another cluster IP cannot", a.tcp("10.96.0.80", 80), "c from");
  await expect(t, "a server's own port stays open for other hosts", a.tcp(hostIps.server), "server from");
  for (const host of ["n1", "n2", "n3"]) {
    t.notMatch(await shell(host, "iptables-save"), /-d 10\.1\.1\.12\/32 .*--dport 10256/, `${host} keeps the port`);
  }
  await client.delete(resourceRefs.services, { namespace: "default", name: "greedy" });
});

await t.test("a load balancer on the hosts' addresses", slow, async (t) => {
  const [virtualIp, key] = ["10.1.1.10", { namespace: "default", name: "site" }];
  const ports = [443, 8080, 9090].map((port) => ({ name: port === 443 ? "tcp" : `p${port}`, port }));
  await addService(client, "site", { type: "LoadBalancer", ports });
  await setEndpoint(client, "site", "10.244.3.2");
  const condition = {
    type: loadBalancerCondition,
    status: "True",
    reason: onHostsReason,
    message: "",
    lastTransitionTime: "2026-01-01T00:00:00Z",
  };
  // A Node has reported the outsider's address as its own.
  const ingress = [
    { ip: virtualIp, ipMode: "VIP", ports: [443, 8080].map((port) => ({ port, protocol: "TCP" })) },
    { ip: hostIps.outside, ipMode: "Proxy" },
  ];
  const status = { conditions: [condition], loadBalancer: { ingress } };
  await client.patch(resourceRefs.services, key, { status }, { type: "merge", subresource: "status" });
  await shell("server", `ip addr add ${virtualIp}/32 dev eth0`);
  for (const ip of [hostIps.n1, hostIps.n2, virtualIp]) await expect(t, `at ${ip}`, outside.tcp(ip, 443), "c from");
  await expect(t, "from a pod", a.tcp(virtualIp, 443), "c from");
  await expect(t, "not outside nodeport-addresses", outside.tcp(publicIp, 443), "ECONNREFUSED");
  await expect(t, "not at a foreign address", a.tcp(hostIps.outside, 443), "ECONNREFUSED");
  await expect(t, "not on a port of the control plane", outside.tcp(virtualIp, 8080), "server from");
  await expect(t, "not on a port that it was not given", outside.tcp(virtualIp, 9090), "server from");
  await shell("server", `ip addr del ${virtualIp}/32 dev eth0`);
  await client.delete(resourceRefs.services, key);
});

const address = "10.1.1.200";
await t.test("a load balancer address", slow, async (t) => {
  const condition = {
    type: "triarch.dev/LoadBalancerAddress",
    status: "True",
    reason: "Assigned",
    message: "",
    lastTransitionTime: "2026-01-01T00:00:00Z",
  };
  const status = { conditions: [condition], loadBalancer: { ingress: [{ ip: address }] } };
  await client.patch(
    resourceRefs.services,
    { namespace: "default", name: "web" },
    { status },
    { type: "merge", subresource: "status" },
  );
  await expect(t, "is reachable from outside", outside.tcp(address, 80), "c from");
  await expect(t, "does not expose the node", outside.tcp(address, 10256), "ECONNREFUSED");
  for (const node of ["n1", "n2", "n3"]) {
    await eventually(
      async () => String((await readFile(join(folder, node, "objects.json"), "utf8")).includes(address)),
      "true",
    );
  }
});

await t.test("coredns-custom takes effect, and what does not gets an event", slow, async (t) => {
  const metadata = { namespace: "kube-system", name: "coredns-custom" };
  const reasons = async (): Promise<string> => {
    const { items } = await client.list<Event>(resourceRefs.events, { namespace: metadata.namespace });
    return [...new Set(items.map(({ reason }) => reason))].sort().join();
  };
  const file = Buffer.from("\ufefflog\r\nrewrite name shop.test web.default.svc.cluster.local", "utf16le");
  await client.create(resourceRefs.configMaps, { metadata, binaryData: { "a.override": file.toString("base64") } });
  await expect(t, "a rewrite", c.dns("shop.test"), "10.96.0.80");
  await client.patch(resourceRefs.configMaps, metadata, { data: { "b.server": "test {" } }, { type: "merge" });
  await expect(t, "the events", reasons, "InvalidDNSConfig,UnsupportedDNSConfig");
});

await t.test("with the API server down", slow, async (t) => {
  await close();
  await kill(proxies.get("n3"));
  proxies.set("n3", startProxy(folder, "n3"));
  const holder = (await shell("n1", "ip addr")).includes(address) ? "n1" : "n2";
  await runCommand("ip", ["link", "set", "dev", `v${holder}`, "nomaster"], { platform: systemPlatform });
  await expect(t, "the address moves off a dead node", outside.tcp(address, 80), "c from");
  await expect(t, "a restarted kube-proxy serves DNS", c.dns("web.default.svc.cluster.local"), "10.96.0.80");
  await expect(t, "and the last valid coredns-custom", c.dns("shop.test"), "10.96.0.80");
});

await t.test("hostPorts need no API, even after a restart and a firewall's reload", slow, async (t) => {
  await runCommand("ip", ["link", "set", "dev", "vn2", "master", "lan1"], { platform: systemPlatform });
  await kill(proxies.get("n2"));
  await shell("n2", `iptables -t nat -F; iptables -t nat -X; iptables -F FORWARD; ${foreignRules}`);
  proxies.set("n2", startProxy(folder, "n2"));
  await expect(t, "a listed port", outside.tcp(hostIps.n2, 53), "d from");
  publish(to8080(54));
  await expect(t, "a new port", outside.udp(hostIps.n2, 54), "d from");
  await expect(t, "a former port", outside.tcp(hostIps.n2, 53), "ECONNREFUSED");
});

await t.test("cleanup leaves the host as it was, with another cluster's chains", slow, async (t) => {
  await Promise.all([...proxies.values()].map(kill));
  for (const host of ["server", "n2"] as const) {
    await shell(host, `'${process.execPath}' '${proxyProgram}' --cleanup --state-dir '${join(folder, host)}'`);
    t.equal(await hostState(host), before[host], host);
  }
  t.notMatch(await shell("n2", "conntrack -L -p udp"), "dport=54 ", "no flow still leads to a pod");
});
