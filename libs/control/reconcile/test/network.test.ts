import * as fc from "fast-check";
import t from "tap";
import { parseAddressPool, parseIpRange, subnetsOf, type IpRange, type Pod, type Service } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { freeSubnet, planEndpoints, planEndpointSlices, planLoadBalancer } from "@triarch/reconcile";

const range = (cidr: string): IpRange => assertDefined(parseIpRange(cidr), cidr);
const service: Service = {
  metadata: { namespace: "default", name: "db" },
  spec: {
    type: "LoadBalancer",
    selector: { app: "db" },
    ipFamilies: ["IPv6", "IPv4"],
    ports: [{ port: 80 }],
    trafficDistribution: "PreferSameNode",
  },
};

t.test("a free subnet is the first that overlaps no range of any size", async (t) => {
  const cluster = range("10.0.0.0/24");
  const used = fc
    .tuple(fc.nat(255), fc.integer({ min: 24, max: 30 }))
    .map(([host, bits]) => range(`10.0.0.${host}/${bits}`));
  const overlap = (a: IpRange, b: IpRange): boolean => a.first < b.first + b.size && b.first < a.first + a.size;
  const property = fc.property(
    fc.array(used),
    (taken) =>
      freeSubnet(cluster, 27, taken) ===
      [...subnetsOf(cluster, 27)].find((cidr) => !taken.some((other) => overlap(range(cidr), other))),
  );
  await t.resolves(fc.assert(property, { seed: 1 }));
});

t.test("a dual-stack Service has a slice per family, and Endpoints in its first family", async (t) => {
  const pod: Pod = {
    metadata: { name: "db-0", labels: { app: "db" } },
    spec: { containers: [], nodeName: "n1", hostname: "db-0", subdomain: "db" },
    status: {
      podIP: "10.0.0.2",
      podIPs: [{ ip: "10.0.0.2" }, { ip: "fd00::2" }],
      conditions: [{ type: "Ready", status: "True" }],
    },
  };
  const { create } = planEndpointSlices(service, [pod], new Map(), []);
  t.has(create, [
    {
      addressType: "IPv6",
      endpoints: [{ addresses: ["fd00::2"], hostname: "db-0", hints: { forNodes: [{ name: "n1" }] } }],
    },
    { addressType: "IPv4", endpoints: [{ addresses: ["10.0.0.2"] }] },
  ]);
  const single = { ...service, spec: { ...service.spec, ipFamilies: ["IPv6"] } };
  t.same(planEndpointSlices(single, [pod], new Map(), create), { create: [], update: [], remove: [create[1]] });
  t.has(planEndpoints(service, [pod], undefined), { endpoints: { subsets: [{ addresses: [{ ip: "fd00::2" }] }] } });
});

t.test("load balancer addresses", async (t) => {
  const input = {
    pool: parseAddressPool("192.0.2.0/29, fd00::/64") ?? [],
    isTaken: (ip: string) => ip === "192.0.2.1",
    reserved: [],
    now: "then",
  };
  const { ips, status = {} } = planLoadBalancer(service, input);
  t.same(ips, ["fd00::1", "192.0.2.2"]);
  t.equal(
    planLoadBalancer({ ...service, status }, { ...input, isTaken: () => false, now: "later" }).status,
    undefined,
    "are stable",
  );
  const foreign = { loadBalancer: { ingress: [{ hostname: "lb.example" }] } };
  t.equal(planLoadBalancer({ ...service, status: foreign }, input).status, undefined, "of other implementations stay");
  for (const loadBalancer of [foreign.loadBalancer, { ingress: [{ ip: "198.51.100.1" }] }]) {
    const yielded = planLoadBalancer({ ...service, status: { ...status, loadBalancer } }, input);
    t.strictSame(yielded, { ips: [], status: { conditions: [], loadBalancer } }, "also where they replaced ours");
  }
  const moved = { ...input, pool: parseAddressPool("192.0.2.50-192.0.2.51") ?? [] };
  t.same(planLoadBalancer({ ...service, status }, moved).ips, ["192.0.2.50"], "follow a changed pool");
  t.match(planLoadBalancer({ spec: { ...service.spec, loadBalancerIP: "192.0.2.7" } }, input).problem, /outside/);
});
