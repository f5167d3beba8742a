import t from "tap";
import type { NetworkPolicyPeer, NetworkPolicyPort } from "@triarch/apimachinery";
import { Budget } from "../../src/policies/budget.ts";
import { allowsDns } from "../../src/policies/dns-grants.ts";

const system = { "kubernetes.io/metadata.name": "kube-system" };
const namespaces = [{ metadata: { name: "kube-system", labels: system } }];
const state = { family: "IPv4" as const, namespaces, podsIn: () => [], policiesIn: () => [] };
const udp = [{ protocol: "UDP", port: 53 }];

function allows(peers: NetworkPolicyPeer[], ports: NetworkPolicyPort[] = udp, namespace = "shop"): boolean {
  const budget = new Budget({ rules: 0, steps: 1_000 });
  return allowsDns({ peers, ports }, { state, namespace, dnsAddresses: ["10.96.0.10", "10.244.1.0"], budget });
}

t.test("a rule allows DNS if it would reach CoreDNS", async (t) => {
  const coreDns = { matchLabels: { "k8s-app": "kube-dns" } };
  t.ok(allows([]));
  t.ok(allows([{ namespaceSelector: {} }], []));
  t.ok(allows([{ namespaceSelector: { matchLabels: system }, podSelector: coreDns }]));
  t.ok(allows([{ podSelector: coreDns }], [{ protocol: "UDP", port: "dns" }], "kube-system"));
  for (const cidr of ["0.0.0.0/0", "10.96.0.10/32", "10.244.0.0/16"]) t.ok(allows([{ ipBlock: { cidr } }]), cidr);
});

t.test("and no other rule does", async (t) => {
  t.notOk(allows([], [{ protocol: "TCP", port: 53 }]));
  t.notOk(allows([{ podSelector: {} }], []), "all ports of its own namespace");
  t.notOk(allows([{ namespaceSelector: { matchLabels: { team: "a" } } }], []));
  t.notOk(allows([{ namespaceSelector: {}, podSelector: { matchLabels: { app: "db" } } }], []));
  t.notOk(allows([{ ipBlock: { cidr: "192.0.2.53/32" } }]));
  t.notOk(allows([{ ipBlock: { cidr: "0.0.0.0/0", except: ["10.0.0.0/8"] } }]));
});
