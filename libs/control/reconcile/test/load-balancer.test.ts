import * as fc from "fast-check";
import t from "tap";
import {
  grantedLbPool,
  grantedPorts,
  loadBalancerCondition,
  parseAddressPool,
  type Service,
  type ServiceSpec,
} from "@triarch/apimachinery";
import { ingressIps, planLoadBalancer, type HostAddresses } from "@triarch/reconcile";

const hosts: HostAddresses = {
  virtualIp: "192.0.2.10",
  nodeIps: ["192.0.2.11"],
  reservedPorts: new Map([["6443/TCP", "the control plane"]]),
  usedPorts: () => new Map([["30080/TCP", "a node port of a/b"]]),
};
const [one, two] = ["192.0.2.200-192.0.2.200", "192.0.2.200-192.0.2.201"];
const sharing = { "metallb.universe.tf/allow-shared-ip": "dns" };

/** Services are as old as their names sort. */
function cluster(ranges: string, hosts?: HostAddresses) {
  const services = new Map<string, Service>();
  const plan = (key: string, service = services.get(key) ?? {}) => {
    const others = [...services].flatMap(([other, value]) => (other === key ? [] : [value]));
    const input = {
      pool: parseAddressPool(ranges) ?? [],
      hosts,
      others,
      isTaken: () => false,
      reserved: [],
      now: "now",
    };
    const result = planLoadBalancer(service, input);
    services.set(key, { ...service, status: result.status ?? service.status ?? {} });
    return result;
  };
  const apply = (key: string, ports: readonly number[], spec: ServiceSpec = {}, annotations = {}) => {
    const [namespace = "", name = ""] = key.split("/");
    const metadata = { namespace, name, annotations };
    return plan(key, {
      ...services.get(key),
      metadata,
      spec: { type: "LoadBalancer", ports: ports.map((port) => ({ port })), ...spec },
    });
  };
  return { services, plan, apply };
}

t.test("Services share an address on request, or when none is free", async (t) => {
  const { apply } = cluster(two);
  t.same(apply("a/tcp", [53], {}, sharing).ips, ["192.0.2.200"]);
  t.same(apply("b/udp", [], { ports: [{ port: 53, protocol: "UDP" }] }, sharing).ips, ["192.0.2.200"]);
  t.same(apply("c/web", [443]).ips, ["192.0.2.201"]);
  t.same(apply("c/mail", [25]).ips, ["192.0.2.201"]);
  t.match(
    apply("d/acme", [80], { loadBalancerIP: "192.0.2.201" }).problem,
    /no common annotation/,
    "not with another tenant",
  );
  t.match(apply("c/again", [443], { loadBalancerIP: "192.0.2.201" }).problem, "c/web has its port 443/TCP");

  const single = cluster(one);
  const local = { externalTrafficPolicy: "Local" };
  t.same(
    [single.apply("a/web", [443], local).ips, single.apply("b/mail", [25]).ips],
    [["192.0.2.200"], ["192.0.2.200"]],
  );
  t.same(single.apply("c/game", [27], local).ips, [], "one node cannot be sure to serve two local ones");
});

t.test("MetalLB's annotation requests an address", async (t) => {
  const { apply } = cluster(two);
  t.same(apply("a/a", [80], {}, { "metallb.io/loadBalancerIPs": "192.0.2.201" }).ips, ["192.0.2.201"]);
  t.match(apply("b/b", [80], {}, { "metallb.io/loadBalancerIPs": "10.0.0.1" }).warning, /loadBalancerIPs/);
});

t.test("each pool of nodes has its own ports, and an edit takes none from another Service", async (t) => {
  const selected = { ...hosts, lbPool: "" };
  const { apply, services } = cluster("", selected);
  const applyIn = (lbPool: string, key: string) => {
    selected.lbPool = lbPool;
    return apply(key, [443]);
  };
  t.same(applyIn("internal", "a/old").ips, hosts.nodeIps, "without the virtual IP");
  t.same(applyIn("public", "a/young").ips, hosts.nodeIps);
  t.same([...services.values()].map(grantedLbPool), ["internal", "public"]);
  t.equal(applyIn("public", "a/young").status, undefined);
  t.match(applyIn("", "b/everywhere").problem, "port 443/TCP is used by a/");
  t.match(applyIn("public", "a/old").problem, "port 443/TCP is used by a/young");
  t.same([...services.values()].map(grantedLbPool), ["", "public", ""]);
  selected.nodeIps = [];
  t.match(applyIn("empty", "c/lonely").problem, /no node with .*enablelb=true and .*lbpool=empty/);
});

t.test("the hosts' addresses are allocated by port", async (t) => {
  const { apply } = cluster("", hosts);
  t.same(apply("a/web", [443]).status?.loadBalancer?.ingress, [
    { ip: "192.0.2.10", ipMode: "VIP", ports: [{ port: 443, protocol: "TCP" }] },
    { ip: "192.0.2.11", ipMode: "Proxy" },
  ]);
  t.equal(apply("b/mail", [25]).ips.length, 2);
  t.match(apply("b/web", [443]).problem, "port 443/TCP is used by a/web");
  t.match(apply("b/api", [6443]).problem, "used by the control plane");
  t.match(apply("b/node", [30080]).problem, "used by a node port of a/b");
  t.match(apply("a/web", [443, 25]).warning, "keeps its address, but port 25/TCP is used by b/mail");
});

t.test("an upgrade exposes no Service that was pending", async (t) => {
  const earlier = [
    "no free IPv4 address: extend --load-balancer-pool or delete a LoadBalancer Service",
    "spec.loadBalancerIP is in use or outside --load-balancer-pool: change or remove it",
  ];
  for (const message of earlier) {
    const { apply, services } = cluster(one);
    apply("a/web", [443], {}, sharing);
    const condition = {
      type: loadBalancerCondition,
      status: "False",
      reason: "AllocationFailed",
      message,
      lastTransitionTime: "",
    };
    services.set("a/db", { status: { conditions: [condition] } });
    for (const pass of ["first", "second"])
      t.match(apply("a/db", [5432], {}, sharing).problem, /before an upgrade/, pass);
    t.same(apply("a/db", [5432], {}, { "triarch.dev/allow-shared-ip": "dns" }).ips, ["192.0.2.200"]);
  }
});

t.test("no edit takes another Service's port or address, and no port is given twice", async (t) => {
  const edit = fc.record({
    key: fc.constantFrom("a/1", "a/2", "b/1", "b/2"),
    ports: fc.uniqueArray(fc.constantFrom(25, 80, 443, 6443), { minLength: 1, maxLength: 3 }),
    spec: fc.constantFrom(
      {},
      { loadBalancerIP: "192.0.2.200" },
      { loadBalancerIP: "192.0.2.10" },
      { type: "NodePort" },
    ),
    annotations: fc.constantFrom({}, sharing),
  });
  const frontends = (service: Service) =>
    ingressIps(service).flatMap((ip) => [...grantedPorts(service)].map((port) => `${ip}:${port}`));
  const property = fc.property(fc.constantFrom("", one, two), fc.array(edit, { maxLength: 15 }), (ranges, edits) => {
    const { apply, plan, services } = cluster(ranges, hosts);
    return edits.every(({ key, ports, spec, annotations }) => {
      const before = [...services].filter(([other]) => other !== key);
      apply(key, ports, spec, annotations);
      for (const other of services.keys()) plan(other);
      const all = [...services.values()].flatMap(frontends);
      const areKept = before.every(([other, service]) =>
        frontends(service).every((had) => frontends(services.get(other) ?? {}).includes(had)),
      );
      return areKept && new Set(all).size === all.length && !all.includes("192.0.2.10:6443/TCP");
    });
  });
  await t.resolves(fc.assert(property, { seed: 1, numRuns: 300 }));
});
