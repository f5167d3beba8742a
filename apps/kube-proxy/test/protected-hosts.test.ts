import t from "tap";
import type { EndpointSlice, Node, Service, ServiceCIDR } from "@triarch/apimachinery";
import { Indexer } from "@triarch/client";
import { candidacies } from "../src/announcer-election.ts";
import { nodeProblems, serviceIndexes, sliceIndexes } from "../src/cluster-state.ts";
import { proxyCommand, type ProxyFlags } from "../src/flags.ts";
import { protectedHostsReader } from "../src/protected-hosts.ts";

const [own, agent, server, configured, free] = ["192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.4", "192.0.2.200"];

function cluster() {
  const nodes = new Indexer<Node>();
  for (const [name, address] of Object.entries({ own, agent })) {
    const daemonEndpoints = { kubeletEndpoint: { Port: name === "own" ? 11_250 : 12_250 } };
    nodes.set(name, { metadata: { name }, status: { addresses: [{ type: "InternalIP", address }], daemonEndpoints } });
  }
  const slices = new Indexer<EndpointSlice>(sliceIndexes);
  const publish = (...ips: string[]) =>
    slices.set("default/kubernetes", {
      metadata: { namespace: "default", name: "kubernetes", labels: { "kubernetes.io/service-name": "kubernetes" } },
      addressType: "IPv4",
      endpoints: ips.map((ip) => ({ addresses: [ip] })),
      ports: [{ port: 7443 }],
    });
  publish(server);
  return { nodes, slices, services: new Indexer<Service>(serviceIndexes), publish };
}

t.test("the ports of each host are those that it is configured with", async (t) => {
  const { nodes, slices, publish } = cluster();
  const args = `--node-name own --reserved-ports 7444,12379 --server-ip ${configured}`.split(" ");
  const flags = proxyCommand().parse(args, { from: "user" }).opts<ProxyFlags>();
  const read = protectedHostsReader(flags, { nodes: { lister: nodes }, slices: { lister: slices } });
  const hosts = read();
  t.same(hosts.ownIps, [own]);
  t.same(hosts.tcpPorts, [7444, 12_379, 10_249, 10_256, 11_250]);
  t.same(hosts.nodes.find(({ ip }) => ip === agent)?.tcpPorts, [12_250, 10_256, 7444]);
  publish();
  t.same(read().serverIps, [server, configured], "a server stays protected while it is down");
});

t.test("the address of a host is never announced", async (t) => {
  const view = cluster();
  const condition = { type: "triarch.dev/LoadBalancerAddress", status: "True", reason: "", message: "" };
  view.services.set("t/web", {
    metadata: { namespace: "t", name: "web" },
    spec: { type: "LoadBalancer" },
    status: {
      conditions: [{ ...condition, lastTransitionTime: "2026-01-01T00:00:00Z" }],
      loadBalancer: { ingress: [agent, server, configured, free].map((ip) => ({ ip })) },
    },
  });
  const announced = candidacies(view, "own", () => true, [configured]).map(({ ip }) => ip);
  t.same(announced, [free]);
});

t.test("the range of an added ServiceCIDR is protected from external IPs too", async (t) => {
  const { nodes, slices } = cluster();
  const ranges = new Indexer<ServiceCIDR>();
  ranges.set("more", { spec: { cidrs: ["10.97.0.0/24"] } });
  const args = "--node-name own --service-cidr 10.96.0.0/16".split(" ");
  const flags = proxyCommand().parse(args, { from: "user" }).opts<ProxyFlags>();
  const informers = { nodes: { lister: nodes }, slices: { lister: slices }, ranges: { lister: ranges } };
  t.same(protectedHostsReader(flags, informers)().serviceCidrs, ["10.96.0.0/16", "10.97.0.0/24"]);
});

t.test("a pod range that no host routes to is reported", async (t) => {
  const problemsOf = (podCIDR: string) => nodeProblems({ spec: { podCIDR } }, ["10.244.0.0/16"]);
  t.same(problemsOf("10.244.1.0/24"), []);
  t.match(problemsOf("10.42.0.0/24"), [{ message: /10.42.0.0\/24, which is outside cluster-cidr/ }]);
});
