import t from "tap";
import { nextVerdict, planRouting, type PathVerdict, type ProbeResult } from "@triarch/cni";

function routesAfter(route: PathVerdict["route"], ...results: ProbeResult[]): PathVerdict["route"][] {
  let verdict: PathVerdict = { route, failures: 0, delayMs: 0 };
  return results.map((result) => (verdict = nextVerdict(verdict, result)).route);
}

t.test("a direct route needs a probe that passed, or a peer that cannot do otherwise", async (t) => {
  t.same(routesAfter(undefined, "unreachable", "passed"), [undefined, "direct"]);
  t.same(routesAfter(undefined, "unsupported"), ["direct"]);
  t.same(routesAfter(undefined, "unreachable", "dropped", "unreachable"), [undefined, undefined, "tunnel"]);
  t.same(routesAfter("tunnel", "unreachable", "dropped", "passed"), ["tunnel", "tunnel", "direct"]);
});

t.test("a direct route survives a peer's outage and single losses", async (t) => {
  t.same(routesAfter("direct", "unreachable", "unreachable", "unreachable").at(-1), "direct");
  t.same(routesAfter("direct", "dropped", "dropped", "passed", "dropped").at(-1), "direct");
  t.same(routesAfter("direct", "dropped", "dropped", "dropped"), ["direct", "direct", "tunnel"]);
});

t.test("the probe address is routed directly while the pods use the tunnel", async (t) => {
  const links = [{ name: "eth0", mtu: 1500, addresses: [{ ip: "10.1.1.11", cidr: "10.1.1.11/24" }] }];
  const peer = { ips: ["10.1.1.12"], podCidrs: ["10.244.2.0/24"], probeAddress: "10.244.2.0", needsTunnel: true };
  const input = { mode: "auto", families: ["IPv4"], ownIps: ["10.1.1.11"], peers: [peer], serviceCidrs: [] } as const;
  t.same(planRouting(input, links).routes, [
    { dst: "10.244.2.0", gateway: "10.1.1.12", dev: "eth0" },
    { dst: "250.1.1.12", dev: "triarch-vx" },
    { dst: "10.244.2.0/24", gateway: "250.1.1.12", dev: "triarch-vx" },
  ]);
});
