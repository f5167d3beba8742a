// Objects and frontends that get no rules.
import { hash } from "node:crypto";
import t from "tap";
import {
  loadBalancerCondition,
  sourceRangesAnnotation,
  type EndpointSlice,
  type Service,
  type ServiceSpec,
} from "@triarch/apimachinery";
import { HostGuard, planServiceRules, type IpFamily, type RulesConfig } from "@triarch/packet-rules";
import { screenObjects } from "../../src/services/screening.ts";

const config: RulesConfig = {
  family: "IPv4",
  nodeName: "n1",
  zone: undefined,
  nodeIps: [],
  detector: { kind: "none" },
  masqueradeAll: false,
  masqueradeBit: 14,
  localhostNodePorts: true,
  nodePortAddresses: [],
  accounting: false,
};
const [own, server, agent, announced] = ["192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.200"];
const guard = new HostGuard({
  ownIps: [own, "2001:db8::1"],
  interfaceIps: [own, announced],
  serverIps: [own, server],
  nodes: [
    { ip: agent, tcpPorts: [11_250] },
    { ip: "10.96.0.7", tcpPorts: [80] },
  ],
  tcpPorts: [7443, 30_379],
  udpPorts: [8472],
  serviceCidrs: ["10.96.0.0/16"],
});

const service = (spec: ServiceSpec, name = "web"): Service => ({
  metadata: { namespace: "t", name },
  spec: { clusterIP: "10.96.0.7", ports: [{ port: 80 }], ...spec },
});
const slice = (name: string, port: number, ips: readonly string[]): EndpointSlice => ({
  metadata: { namespace: "t", name, labels: { "kubernetes.io/service-name": "web" } },
  addressType: "IPv4",
  endpoints: ips.map((ip) => ({ addresses: [ip] })),
  ports: [{ port }],
});
const goodSlice = slice("good", 8080, ["10.244.0.5"]);

function plan(services: Service[], endpointSlices: EndpointSlice[] = [], family: IpFamily = "IPv4") {
  const sha256 = (bytes: Uint8Array) => hash("sha256", bytes, "buffer");
  const { nat, filter, problems } = planServiceRules(
    { services, endpointSlices },
    { ...config, family },
    sha256,
    guard,
  );
  const rules = [...nat.rules, ...filter.rules];
  return { rules, problems: problems.map(({ object, reason }) => `${object.name} ${reason}`) };
}

t.test("a bad object is reported and changes no other rules", async (t) => {
  const { rules } = plan([service({})], [goodSlice]);
  t.match(rules.join(), "-d 10.96.0.7/32", "a node cannot claim a cluster IP");
  for (const bad of [slice("bad", 70_000, ["10.244.0.6"]), slice("bad", 0, []), slice("bad", 80, ["10.0.0.1 -j X"])]) {
    t.same(plan([service({})], [bad, goodSlice]), { rules, problems: ["bad InvalidObject"] });
  }
  const specs: ServiceSpec[] = [
    { ports: [{ port: 70_000 }] },
    { ports: [{ port: 80, nodePort: -1 }] },
    { ports: [{ port: 80, name: 'a"\n' }] },
    { ports: [{ port: 80, protocol: "ICMP" }] },
    { clusterIP: "example.test" },
    { externalIPs: ["192.0.2.01"] },
    { loadBalancerSourceRanges: ["10.0.0.0/33"] },
  ];
  for (const spec of specs) {
    t.same(plan([service(spec, "bad"), service({})], [goodSlice]), { rules, problems: ["bad InvalidObject"] });
  }
  const ports = Array.from({ length: 200 }, (_, i) => ({ name: `p${i}`, port: i + 1 }));
  const ips = Array.from({ length: 600 }, (_, i) => `198.18.${i >> 8}.${i & 255}`);
  const wide = [service({ ports, externalIPs: ips }, "wide"), service({})];
  t.same(plan(wide, [{ ...slice("large", 1, ips), ports }, goodSlice]), {
    rules,
    problems: ["wide TooManyRules", "large TooManyRules"],
  });
});

t.test("source ranges in the annotation count as those of the spec, and fail closed", async (t) => {
  const balancer = (annotation: string, loadBalancerSourceRanges: string[] = []) => {
    const { metadata, spec } = service({ type: "LoadBalancer", loadBalancerSourceRanges });
    const conditions = [
      { type: loadBalancerCondition, status: "True", reason: "", message: "", lastTransitionTime: "" },
    ];
    const annotated = { ...metadata, annotations: { [sourceRangesAnnotation]: annotation } };
    const status = { conditions, loadBalancer: { ingress: [{ ip: announced }] } };
    return plan([{ metadata: annotated, spec: { ...spec }, status }], [goodSlice]);
  };
  const limited = balancer("", ["198.51.100.0/24", "203.0.113.0/24"]);
  t.match(limited.rules.join(), "-s 203.0.113.0/24");
  t.same(balancer(" 198.51.100.0/24 , 203.0.113.0/24 "), limited);
  t.same(balancer("0.0.0.0/0", ["198.51.100.0/24", "203.0.113.0/24"]), limited, "the spec wins");
  t.same(balancer(" "), balancer("0.0.0.0/0"));
  t.match(balancer(" ").rules.join(), announced);
  t.notMatch(balancer("2001:db8::/32").rules.join(), announced, "a family without a range is closed");
  for (const invalid of ["198.51.100.0/24,", "198.51.100.0/33", "office"]) {
    t.same(balancer(invalid), { rules: plan([]).rules, problems: ["web InvalidObject"] }, invalid);
  }
});

t.test("no frontend takes a control plane port, with or without endpoints", async (t) => {
  const frontends = {
    external: (ip: string, ports: ServiceSpec["ports"] & {}): Service => service({ ports, externalIPs: [ip] }),
    balancer: (ip: string, ports: ServiceSpec["ports"] & {}): Service => ({
      ...service({ ports }),
      status: { loadBalancer: { ingress: [{ ip }] } },
    }),
    cluster: (clusterIP: string, ports: ServiceSpec["ports"] & {}): Service => service({ ports, clusterIP }),
  };
  const outcome = (kind: keyof typeof frontends, ip: string, port: number, protocol = "TCP"): string => {
    const plans = [[], [goodSlice]].map((slices) => plan([frontends[kind](ip, [{ port, protocol }])], slices));
    if (plans.some(({ rules }) => rules.join().includes(`-d ${ip}/32`))) return "captured";
    return plans[0]?.problems.join() ?? "";
  };
  const reserved = "web ReservedAddress";
  for (const kind of ["external", "balancer", "cluster"] as const) {
    t.equal(outcome(kind, own, 7443), reserved, `${kind}: this host`);
    t.equal(outcome(kind, "127.0.0.1", 7443), reserved, `${kind}: loopback`);
    t.equal(outcome(kind, agent, 11_250), reserved, `${kind}: another kubelet`);
    t.equal(outcome(kind, agent, 8472, "UDP"), reserved, `${kind}: VXLAN`);
    t.equal(outcome(kind, server, 12_380), kind === "cluster" ? reserved : "", `${kind}: any port of another server`);
    t.same([outcome(kind, own, 80), outcome(kind, agent, 7443)], ["captured", "captured"], `${kind}: other ports`);
  }
  t.equal(outcome("external", "10.96.0.1", 443), reserved, "the API's cluster IP");
  t.equal(outcome("external", announced, 7443), reserved, "any address of an interface");
  t.equal(outcome("balancer", announced, 7443), "captured", "but a load balancer may use its own");

  const spelled = service({ clusterIP: "fd00::7", externalIPs: ["2001:DB8:0::0001"], ports: [{ port: 7443 }] });
  t.same(plan([spelled], [], "IPv6").problems, [reserved], "any spelling");
  const local = { externalTrafficPolicy: "Local", healthCheckNodePort: 7443 };
  const { rules, problems } = plan([service({ ...local, ports: [{ port: 80, nodePort: 30_379 }] })], [goodSlice]);
  t.same([/--dport (7443|30379)/.test(rules.join()), problems], [false, [reserved]], "node ports");
});

t.test("a problem names its remedy", async (t) => {
  const ports = Array.from({ length: 10_001 }, (_, i) => ({ port: i + 1 }));
  const { problems } = screenObjects({ services: [service({ ports })], endpointSlices: [slice("bad", 0, [])] });
  t.match(problems, [{ message: /; split the Service$/ }, { message: /; correct that value$/ }]);
});
