// A node of lab-cluster.ts loses its link, mostly while the API server is down. Started by lost-node.test.ts.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import type { EndpointSlice, Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { addNode, addService, hostIps, setEndpoint, startLabApi, startProxy } from "./lab-cluster.ts";
import { eventually, kill, Peer, shell } from "./lab.ts";

const slow = { timeout: 150_000 };
t.setTimeout(170_000);
const folder = await mkdtemp(join(tmpdir(), "lost-node-"));
const { client, close } = await startLabApi(folder);
await Promise.all([
  addNode(client, folder, "n1", ["a"]),
  addNode(client, folder, "n2", ["b"]),
  addNode(client, folder, "n3", ["c"]),
]);
await setEndpoint(client, "kubernetes", hostIps.server);
const [onN2, onN3] = ["10.244.2.2", "10.244.3.2"];
const services = { web: ["10.96.0.80", onN2, onN3], db: ["10.96.0.81", onN3], headless: ["None", onN2, onN3] };
for (const [name, [clusterIP = "", ...ips]] of Object.entries(services)) {
  const ports = [8080, 7070].map((port) => ({ name: `p${port}`, port }));
  await addService(client, name, { clusterIP, ports });
  const endpoints = ips.map((ip) => ({ addresses: [ip], nodeName: `n${ip.split(".")[2]}` }));
  const metadata = { namespace: "default", name, labels: { "kubernetes.io/service-name": name } };
  await client.create<EndpointSlice>(resourceRefs.endpointSlices, { metadata, addressType: "IPv4", endpoints, ports });
}
const proxies = (["n1", "n2", "n3"] as const).map((name) => startProxy(folder, name));
const peers = ["a", "b", "c", "n1"].map((name) => new Peer(name));
const [a, , , host] = peers as [Peer, Peer, Peer, Peer];
t.teardown(async () => {
  await Promise.all([...proxies, ...peers.map((peer) => peer.process)].map(kill));
  await rm(folder, { recursive: true });
});

const rulesOf = async (service: string) =>
  (await shell("n1", "iptables-save -t nat")).split("\n").filter((rule) => rule.includes(`default/${service}:p8080 ->`))
    .length;
const headless = async () => (await a.dns("headless.default.svc.cluster.local")()).split(",").sort().join();

await t.test("once the cluster has lost a node too, all connections to its pods fail at once", slow, async (t) => {
  const setReady = async (status: string) => {
    const node = await client.get<Node>(resourceRefs.nodes, { name: "n3" });
    await client.update(
      resourceRefs.nodes,
      {
        ...node,
        status: { ...node.status, conditions: [{ type: "Ready", status }] },
      },
      { subresource: "status" },
    );
  };
  await setReady("Unknown");
  await eventually(a.hold("10.96.0.81"), "c from");
  await delay(1_000);
  t.match(await a.tcp(onN3)(), "c from", "the condition alone changes nothing");
  await runCommand("ip", ["link", "set", "dev", "vn3", "nomaster"], { platform });
  t.equal(await eventually(a.held(), "ECONNRESET"), "ECONNRESET", "although it is its Service's last endpoint");
  t.equal(await eventually(a.tcp(onN3), "ECONNREFUSED"), "ECONNREFUSED");
  t.match(
    await shell("n1", "iptables -S FORWARD"),
    /TRIARCH-LOST[^]*KUBE-FORWARD/,
    "open connections meet the rule too",
  );
  await runCommand("ip", ["link", "set", "dev", "vn3", "master", "lan2"], { platform });
  t.match(await eventually(a.tcp(onN3), "c from"), "c from", "its return needs no word from the API");
  await setReady("True");
  await delay(1_000);
});

await t.test("only the ingress has its new connections to an avoided node rejected", slow, async (t) => {
  const metadata = { namespace: "kube-system", name: "traefik", labels: { "kubernetes.io/service-name": "traefik" } };
  const endpoints = [{ addresses: ["10.244.1.2"], nodeName: "n1" }];
  await client.create<EndpointSlice>(resourceRefs.endpointSlices, { metadata, addressType: "IPv4", endpoints });
  await runCommand("ip", ["link", "set", "dev", "vn3", "nomaster"], { platform });
  t.equal(await eventually(a.tcp(onN3), "ECONNREFUSED"), "ECONNREFUSED");
  await client.delete(resourceRefs.endpointSlices, metadata);
  t.equal(await eventually(a.tcp(onN3), "timeout"), "timeout");
  await runCommand("ip", ["link", "set", "dev", "vn3", "master", "lan2"], { platform });
  await eventually(a.tcp(onN3), "c from");
});

await t.test("a node without a kube-proxy keeps its endpoints", slow, async (t) => {
  await eventually(a.tcp("10.96.0.81"), "c from");
  await eventually(a.tcp(onN2), "b from");
  await close();
  proxies[2]?.kill("SIGSTOP");
  await kill(proxies[1]);
  await delay(3_000);
  t.same([await rulesOf("web"), await headless()], [2, `${onN2},${onN3}`]);
});

await t.test("a node without a link loses them", slow, async (t) => {
  await eventually(a.hold("10.96.0.81"), "c from");
  await runCommand("ip", ["link", "set", "dev", "vn3", "nomaster"], { platform });
  await eventually(async () => String(await rulesOf("web")), "1");
  t.equal(await headless(), onN2);
  for (let count = 0; count < 10; count++) t.match(await a.tcp("10.96.0.80")(), "b from");
  t.equal(await rulesOf("db"), 1, "the last endpoint stays");
  await delay(8_000);
  t.equal(await a.held()(), "open", "so the connections of its pod stay too");
});

await t.test("it gets them back", slow, async (t) => {
  await runCommand("ip", ["link", "set", "dev", "vn3", "master", "lan2"], { platform });
  t.equal(await eventually(headless, `${onN2},${onN3}`), `${onN2},${onN3}`);
  t.match(await eventually(a.tcp("10.96.0.80"), "c from"), "c from");
});

await t.test("a client that only waits is reset", slow, async (t) => {
  for (const client of [a, host]) await eventually(client.hold("10.96.0.80"), "b from");
  await runCommand("ip", ["link", "set", "dev", "vn2", "nomaster"], { platform });
  for (const client of [a, host]) t.equal(await eventually(client.held(), "ECONNRESET"), "ECONNRESET");
  await eventually(async () => String((await shell("n1", "iptables-save -t nat")).includes("--to-source")), "false");
});
