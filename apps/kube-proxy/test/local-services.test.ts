// Which nodes serve a load balancer on their own addresses.
import t from "tap";
import {
  enableLbLabel,
  lbPoolCondition,
  lbPoolLabel,
  loadBalancerCondition,
  onHostsReason,
  type Node,
  type Service,
} from "@triarch/apimachinery";
import { Indexer } from "@triarch/client";
import { serviceIndexes } from "../src/cluster-state.ts";
import type { ProxyFlags } from "../src/flags.ts";
import { asServedHere, balancerIpsOf, lbPoolOf } from "../src/local-services.ts";

type Labels = Record<string, string>;

function servingNodes(labelsByNode: Record<string, Labels>, wantedPool: string, grantedPool = wantedPool): string[] {
  const nodes = new Indexer<Node>();
  for (const [name, labels] of Object.entries(labelsByNode)) nodes.set(name, { metadata: { name, labels } });
  const condition = { status: "True", reason: onHostsReason, message: grantedPool, lastTransitionTime: "" };
  const service: Service = {
    metadata: { labels: { [lbPoolLabel]: wantedPool } },
    status: {
      conditions: [loadBalancerCondition, lbPoolCondition].map((type) => ({ ...condition, type })),
      loadBalancer: { ingress: [{ ip: "192.0.2.9", ipMode: "Proxy" }] },
    },
  };
  const ips = ["192.0.2.1"];
  const own = {
    ownIps: ips,
    interfaceIps: ips,
    serverIps: [],
    nodes: [],
    tcpPorts: [],
    udpPorts: [],
    serviceCidrs: [],
  };
  return Object.keys(labelsByNode).filter((nodeName) => {
    const flags = { nodeName, serverIp: [], clusterCidr: [], serviceCidr: [] } as unknown as ProxyFlags;
    const balancerIps = balancerIpsOf(flags, own, { nodes, services: new Indexer<Service>(serviceIndexes) });
    const served = asServedHere(service, flags, { ...own, balancerIps, lbPool: lbPoolOf(flags, nodes) });
    return served.status?.loadBalancer?.ingress?.length === 1;
  });
}

t.test("ServiceLB's labels select the nodes", async (t) => {
  const inPool = (pool: string, enabled = "true"): Labels => ({ [enableLbLabel]: enabled, [lbPoolLabel]: pool });
  const nodes = { inside: inPool("internal"), edge: inPool("public"), off: inPool("public", "false"), plain: {} };
  t.same(servingNodes(nodes, ""), ["inside", "edge"]);
  t.same(servingNodes(nodes, "public"), ["edge"]);
  t.same(servingNodes(nodes, "internal", ""), ["inside"], "a new label counts at once");
  t.same(servingNodes(nodes, "public", "internal"), [], "another pool waits for the controller");
  t.same(servingNodes({ off: nodes.off, plain: {} }, ""), [], "any value switches the selection on");
  t.same(servingNodes({ a: { [lbPoolLabel]: "public" }, b: {} }, "public", ""), ["a", "b"], "no node has enablelb");
});
