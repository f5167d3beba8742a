import t from "tap";
import { clockCheck, nodesPerHostMax, pairChecks, serverProbes, workerProbes } from "../src/doctor/cluster-plan.ts";

const server = (i: number) => {
  const url = (port: number): string => `https://192.0.2.${i}:${port}`;
  return { name: `s${i}`, apiUrl: url(6443), etcdUrl: url(2379), peerUrl: url(2380) };
};
const node = (i: number) => ({
  name: `a${i}`,
  address: `192.0.2.${100 + i}`,
  kubeletPort: 10250,
  podIp: `10.244.${i}.2`,
});
const cluster = { servers: [server(1), server(2)], nodes: [node(1), node(2)], vxlanPort: 8472 };

t.test("each failure gets its own cause", async (t) => {
  const probes = serverProbes("s1", cluster);
  const failing = ["connect 192.0.2.2 2380", "download 10.244.1.2", "connect 10.244.2.2", "download 10.244.2.2"];
  const passed = probes.map(
    ({ kind, host, port }) => !failing.some((start) => `${kind} ${host} ${port}`.startsWith(start)),
  );
  t.match(pairChecks("s1", probes, passed, cluster), [
    { name: "s1 to s2", result: "failed", detail: /^cannot connect to 2380\/tcp$/ },
    { name: "s1 to a1", result: "failed", detail: /^large packets/, remedy: "MTU" },
    { name: "s1 to a2", result: "failed", detail: /^pods are unreachable$/, remedy: "8472/udp" },
  ]);
});

t.test("in a large cluster the work per host is bounded, and every node is tested", async (t) => {
  const large = { ...cluster, servers: [], nodes: Array.from({ length: 100 }, (_, i) => node(i)) };
  const targets = large.nodes.map(({ name }) => new Set(workerProbes(name, large).map(({ target }) => target)));
  t.ok(
    large.nodes.every(({ name }, i) => targets[i]?.delete(name)),
    "each also tests a pod of its own node",
  );
  t.same([...new Set(targets.map(({ size }) => size))], [nodesPerHostMax]);
  t.equal(new Set(targets.flatMap((some) => [...some])).size, 100);
});

t.test("only skew that the observation proves is reported", async (t) => {
  const observed = { fromMs: 100_000, toMs: 130_000 };
  t.match(clockCheck("a", 99_000, observed), { result: "ok" });
  t.match(clockCheck("a", 140_000, observed), { result: "warning", detail: "10 s ahead" });
  t.match(clockCheck("a", 0, observed), { result: "failed", detail: "100 s behind" });
});
