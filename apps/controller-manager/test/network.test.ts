// The node IPAM and load balancer controllers, on a real API server.
import t from "tap";
import { parseAddressPool, type Event, type Node, type Service, type ServiceSpec } from "@triarch/apimachinery";
import { resourceRefs, type ResourceRef } from "@triarch/client";
import { ingressIps } from "@triarch/reconcile";
import { waitFor } from "@triarch/test-support";
import { podRanges } from "../src/network-flags.ts";
import { nodeNames, startCluster } from "./support/cluster.ts";

async function until<T>(read: () => Promise<T>, isDone: (value: T) => boolean): Promise<T> {
  const attempt = () => read().then((value) => isDone(value) && { value });
  return (await waitFor(attempt, { what: String(isDone) })).value;
}

t.setTimeout(240_000);
t.test("addresses are assigned once, and reused after release", { timeout: 240_000 }, async (t) => {
  const network = { nodeCidrMaskSize: 26, loadBalancerPool: parseAddressPool("192.0.2.10-192.0.2.11") ?? [] };
  const cluster = await startCluster({
    network: { clusterCidr: "10.244.0.0/24,fd00::/56", network },
  });
  t.teardown(() => cluster.close());
  const { client } = cluster;
  const rangesOf = (name: string) =>
    until(
      async () => (await client.get<Node>(resourceRefs.nodes, { name })).spec?.podCIDRs ?? [],
      (cidrs) => cidrs.length > 0,
    );
  t.equal(new Set((await Promise.all(nodeNames.map(rangesOf))).flat()).size, 6);
  await client.create(resourceRefs.nodes, { metadata: { name: "n4" } });
  t.same(await rangesOf("n4"), ["10.244.0.192/26", "fd00:0:0:3::/64"]);
  await client.create(resourceRefs.nodes, { metadata: { name: "n5" } });
  await client.delete(resourceRefs.nodes, { name: "n4" });
  t.same(await rangesOf("n5"), ["10.244.0.192/26", "fd00:0:0:3::/64"]);

  const key = (name: string) => ({ namespace: "default", name });
  const create = (name: string, spec: ServiceSpec = {}) =>
    client.create<Service>(resourceRefs.services, {
      metadata: key(name),
      spec: { type: "LoadBalancer", ports: [{ port: 80 }], ...spec },
    });
  const settled = (name: string, state: string | undefined) =>
    until(
      () => client.get<Service>(resourceRefs.services, key(name)),
      ({ status }) => status?.conditions?.[0]?.status === state,
    );
  await create("other-class", { loadBalancerClass: "example.com/other" });
  await create("fixed", { loadBalancerIP: "192.0.2.11" });
  await create("first");
  await create("late");
  t.same(ingressIps(await settled("fixed", "True")), ["192.0.2.11"]);
  t.same(ingressIps(await settled("first", "True")), ["192.0.2.10"]);
  t.match((await settled("late", "False")).status?.conditions, [{ message: /no free IPv4 address/ }]);
  await client.patch(resourceRefs.services, key("first"), { spec: { type: "NodePort" } }, { type: "merge" });
  t.same(ingressIps(await settled("late", "True")), ["192.0.2.10"]);
  t.same(ingressIps(await settled("first", undefined)), []);
  t.same(ingressIps(await settled("other-class", undefined)), []);
});

t.test("a deleted node's range is not reused while the API shows its pods there", { timeout: 240_000 }, async (t) => {
  const cluster = await startCluster({ network: { clusterCidr: "10.244.0.0/24", network: { nodeCidrMaskSize: 26 } } });
  t.teardown(() => cluster.close());
  const { client } = cluster;
  const rangeOf = async (name: string) => (await client.get<Node>(resourceRefs.nodes, { name })).spec?.podCIDR;
  await Promise.all(nodeNames.map((name) => until(() => rangeOf(name), Boolean)));
  cluster.silentNodes.add("lost");
  const key = { namespace: "default", name: "stranded" };
  const spec = { nodeName: "lost", containers: [{ name: "c", image: "pause:1" }] };
  const create = () => client.create(resourceRefs.pods, { metadata: key, spec }).catch(() => undefined);
  await until(create, Boolean);
  const status = { phase: "Running", podIP: "10.244.0.200", podIPs: [{ ip: "10.244.0.200" }] };
  await client.patch(resourceRefs.pods, key, { status }, { type: "merge", subresource: "status" });
  // The Service shows that the controllers have seen the address.
  await client.patch(resourceRefs.pods, key, { metadata: { labels: { app: "a" } } }, { type: "merge" });
  await client.create(resourceRefs.services, {
    metadata: key,
    spec: { selector: { app: "a" }, ports: [{ port: 80 }] },
  });
  const listed = (ref: ResourceRef) => async () => JSON.stringify(await client.list(ref));
  await until(listed(resourceRefs.endpoints), (text) => text.includes(status.podIP));
  await client.create(resourceRefs.nodes, { metadata: { name: "n4" } });
  await until(listed(resourceRefs.events), (text) => text.includes("pods of a deleted node"));
  t.equal(await rangeOf("n4"), undefined);
  await client.delete(resourceRefs.pods, key, { gracePeriodSeconds: 0 });
  t.equal(await until(() => rangeOf("n4"), Boolean), "10.244.0.192/26");
});

t.test(
  "without a pool, only the ingress gets the nodes' addresses, and the others an event",
  { timeout: 240_000 },
  async (t) => {
    const network = {
      loadBalancerHosts: { hasNodes: true, hasVirtualIp: false },
      loadBalancerService: "default/ingress",
    };
    const cluster = await startCluster({ network: { clusterCidr: "10.244.0.0/16", network } });
    t.teardown(() => cluster.close());
    const { client } = cluster;
    const namespace = "default";
    const events = async () =>
      (await client.list<Event>(resourceRefs.events, { namespace })).items.map(({ message }) => message).join("\n");
    for (const name of ["ingress", "other"])
      await client.create<Service>(resourceRefs.services, {
        metadata: { namespace, name },
        spec: { type: "LoadBalancer", ports: [{ port: 22 }] },
      });
    const status = {
      addresses: [{ type: "ExternalIP", address: "203.0.113.7" }],
      conditions: [{ type: "Ready", status: "True" }],
    };
    await client.create<Node>(resourceRefs.nodes, { metadata: { name: "public" }, status });
    await until(
      events,
      (text) => text.includes("config set load-balancer-pool") && text.includes("22/TCP is used by the machines"),
    );
    await client.patch(
      resourceRefs.services,
      { namespace, name: "ingress" },
      { spec: { ports: [{ port: 443 }] } },
      { type: "merge" },
    );
    const ipsOf = async (name: string) =>
      ingressIps(await client.get<Service>(resourceRefs.services, { namespace, name }));
    await until(
      () => ipsOf("ingress"),
      (ips) => ips.includes("203.0.113.7"),
    );
    t.same(await ipsOf("other"), []);
  },
);

t.test("invalid ranges are rejected", async (t) => {
  t.throws(() => podRanges("10.0.0.0/8,10.1.0.0/16"), /one CIDR per IP family/);
  t.throws(() => podRanges("10.0.0.0/25"), /between 25 and 30/);
  for (const pool of [
    "",
    "10.0.0.9-10.0.0.1",
    "10.0.0.1-fd00::1",
    "10.0.0.1-20",
    "10.0.0.0/33",
    "10.0.0.0/24-10.0.1.1",
  ]) {
    t.equal(parseAddressPool(pool), undefined, pool);
  }
});
