// Plans against an obvious evaluation of the same policies, and the bounds on their size.
import { hash } from "node:crypto";
import * as fc from "fast-check";
import t from "tap";
import {
  containsAddress,
  labelSelectorMatcher,
  type LabelSelector,
  type NetworkPolicy,
  type NetworkPolicyPeer,
  type NetworkPolicyPort,
  type NetworkPolicySpec,
  type Pod,
} from "@triarch/apimachinery";
import { planPolicies, policyChain, type PolicyLimits, type PolicyPlan } from "@triarch/packet-rules";

interface Packet {
  readonly from: string;
  readonly to: string;
  readonly protocol: string;
  readonly port: number;
}

const namespaces = ["x", "y"];
const pods = namespaces.flatMap((namespace, i) =>
  ["a", "b"].map((app, j): Pod => ({
    metadata: { namespace, name: app, labels: { app } },
    spec: { containers: [{ name: "c", ports: [{ name: "main", containerPort: 80 + j }] }] },
    status: { podIP: `10.0.${i}.${j + 1}` },
  })),
);
const ips = [...pods.map((pod) => pod.status?.podIP ?? ""), "10.9.0.1"];
const packets: Packet[] = ips.flatMap((from) =>
  ips.flatMap((to) => ["TCP", "UDP"].flatMap((protocol) => [80, 81, 82].map((port) => ({ from, to, protocol, port })))),
);

function plan(policies: readonly NetworkPolicy[], limits?: PolicyLimits, all = pods): PolicyPlan {
  return planPolicies(
    {
      family: "IPv4",
      namespaces: namespaces.map((name) => ({ metadata: { name, labels: { app: name === "x" ? "a" : "b" } } })),
      podsIn: (namespace) => all.filter(({ metadata }) => metadata?.namespace === namespace),
      policiesIn: (namespace) => policies.filter(({ metadata }) => metadata?.namespace === namespace),
    },
    { pods: all, podCidr: undefined, dnsIps: [], digest: (text) => hash("sha256", text), ...(limits && { limits }) },
  );
}

/** Runs the rules as the kernel would for the first packet of a connection. */
function passes({ rules, chains }: PolicyPlan, { from, to, protocol, port }: Packet): boolean {
  let marked = false;
  const matches = (rule: string): boolean => {
    const [, low = port, high = low] = /--dport (\d+)(?::(\d+))?/.exec(rule) ?? [];
    if (/conntrack|addrtype/.test(rule) || (marked && rule.includes("! --mark"))) return false;
    if (rule.includes(" -p ") && !rule.includes(` -p ${protocol.toLowerCase()} `)) return false;
    if (port < Number(low) || port > Number(high)) return false;
    return [...rule.matchAll(/( !)? -([sd]) (\S+)/g)].every(
      ([, not, side, cidr = ""]) => containsAddress(cidr, side === "s" ? from : to) === (not === undefined),
    );
  };
  const run = (chain: string): boolean => {
    if (!chains.includes(chain)) throw new Error(`chain ${chain} is not declared`);
    for (const rule of rules.filter((candidate) => candidate.startsWith(`-A ${chain} `))) {
      if (!matches(rule)) continue;
      const target = /-j (\S+)/.exec(rule)?.[1] ?? "";
      if (target === "RETURN") break;
      if (target === "MARK") marked = !rule.includes(" 0x0/");
      else if (target === "DROP" || !run(target)) return false;
    }
    return true;
  };
  return chains.length === 0 || run(policyChain);
}

/** The twin: NetworkPolicy as Kubernetes defines it. Policies in `ignored` isolate, and allow nothing. */
function isAllowed(policies: readonly NetworkPolicy[], packet: Packet, ignored: readonly unknown[] = []): boolean {
  const podAt = (ip: string) => pods.find((pod) => pod.status?.podIP === ip);
  const selects = (selector: LabelSelector = {}, app = "") => labelSelectorMatcher(selector).matches({ app });
  const isPeer = ({ ipBlock, namespaceSelector, podSelector }: NetworkPolicyPeer, ip: string, home = ""): boolean => {
    if (ipBlock) return containsAddress(ipBlock.cidr, ip) && !ipBlock.except?.some((cidr) => containsAddress(cidr, ip));
    const { namespace, name } = podAt(ip)?.metadata ?? {};
    const inNamespace = namespaceSelector
      ? selects(namespaceSelector, namespace === "x" ? "a" : "b")
      : namespace === home;
    return name !== undefined && inNamespace && selects(podSelector, name);
  };
  const isPort = ({ protocol = "TCP", port, endPort }: NetworkPolicyPort): boolean => {
    if (protocol !== packet.protocol) return false;
    const named = podAt(packet.to)?.spec?.containers[0]?.ports?.[0]?.containerPort;
    if (typeof port === "string") return protocol === "TCP" && named === packet.port;
    return port === undefined || (packet.port >= port && packet.port <= (endPort ?? port));
  };
  const side = (direction: string, ownIp: string, peerIp: string): boolean => {
    const { namespace, name } = podAt(ownIp)?.metadata ?? {};
    const selecting = policies.filter(
      ({ metadata, spec }) =>
        metadata?.namespace === namespace && spec?.policyTypes?.includes(direction) && selects(spec.podSelector, name),
    );
    const rules = selecting
      .filter(({ metadata }) => !ignored.includes(metadata?.name))
      .flatMap(({ spec }) =>
        direction === "Ingress"
          ? (spec?.ingress ?? []).map(({ from = [], ports = [] }) => ({ peers: from, ports }))
          : (spec?.egress ?? []).map(({ to = [], ports = [] }) => ({ peers: to, ports })),
      );
    const allows = ({ peers, ports }: (typeof rules)[number]): boolean =>
      (peers.length === 0 || peers.some((peer) => isPeer(peer, peerIp, namespace))) &&
      (ports.length === 0 || ports.some(isPort));
    return selecting.length === 0 || rules.some(allows);
  };
  const { from, to } = packet;
  return from === to || (side("Egress", from, to) && side("Ingress", to, from));
}

const few = <T>(item: fc.Arbitrary<T>) => fc.array(item, { maxLength: 3 });
const selector = fc.constantFrom<LabelSelector>({}, { matchLabels: { app: "a" } }, { matchLabels: { app: "b" } });
const peers = few<NetworkPolicyPeer>(
  fc.oneof(
    fc.record({ podSelector: selector }),
    fc.record({ podSelector: selector, namespaceSelector: selector }, { requiredKeys: ["namespaceSelector"] }),
    fc.record({
      ipBlock: fc.record({
        cidr: fc.constantFrom("10.0.0.0/8", "10.0.1.0/24", "fd00::/8"),
        except: fc.subarray(["10.0.1.1/32", "10.0.1.2/31"]),
      }),
    }),
  ),
);
const ports = few(
  fc.constantFrom<NetworkPolicyPort>(
    {},
    { port: 80 },
    { port: 81, endPort: 82 },
    { port: "main" },
    { protocol: "UDP", port: 81 },
    { protocol: "UDP", port: "main" },
  ),
);
const specs = fc.record({
  podSelector: selector,
  policyTypes: fc.subarray(["Ingress", "Egress"], { minLength: 1 }),
  ingress: few(fc.record({ from: peers, ports })),
  egress: few(fc.record({ to: peers, ports })),
});
const policy = (namespace: string, name: string, spec: NetworkPolicySpec): NetworkPolicy => ({
  metadata: { namespace, name },
  spec,
});
const policySets = fc
  .array(fc.tuple(fc.constantFrom(...namespaces), specs), { minLength: 1, maxLength: 4 })
  .map((entries) => entries.map(([namespace, spec], i) => policy(namespace, `p${i}`, spec)));

t.test("the rules allow exactly what the policies allow", async (t) => {
  const property = fc.property(policySets, (policies) => {
    const planned = plan(policies);
    return planned.problems.length === 0 && packets.every((p) => passes(planned, p) === isAllowed(policies, p));
  });
  await t.resolves(fc.assert(property, { seed: 10, numRuns: 100 }));
});

t.test("at a limit, only the reported policies stop allowing traffic", async (t) => {
  const limits = { namespaceRulesMax: 25, nodeRulesMax: 30, policyStepsMax: 50, namespaceStepsMax: 100 };
  /** The fixed rules, and for each pod and direction a jump and a chain of three. */
  const overhead = 2 + pods.length * 2 * 4;
  let limited = 0;
  const property = fc.property(policySets, (policies) => {
    const planned = plan(policies, limits);
    const ignored = planned.problems.map(({ object }) => object.name);
    limited += Number(ignored.length > 0);
    const agrees = packets.every((packet) => passes(planned, packet) === isAllowed(policies, packet, ignored));
    return agrees && planned.rules.length <= limits.nodeRulesMax + overhead;
  });
  await fc.assert(property, { seed: 10, numRuns: 100 });
  t.ok(limited > 10 && limited < 90, `${limited} of 100 sets reach a limit`);
});

t.test("rules grow with peers plus ports, and are shared among pods", async (t) => {
  const from = Array.from({ length: 2000 }, (_, i) => ({ ipBlock: { cidr: `172.16.${i >> 8}.${i & 255}/32` } }));
  const wide = policy("x", "wide", { ingress: [{ from, ports: from.map((_, i) => ({ port: 1 + 2 * i })) }] });
  const many = Array.from({ length: 100 }, (_, i) => ({
    metadata: { namespace: "x" },
    status: { podIP: `10.0.0.${i}` },
  }));
  const { rules, problems } = plan([wide], undefined, many);
  t.same(problems, []);
  t.equal(rules.length, 2000 + 2000 + many.length + 6);
});

t.test("an invalid policy isolates its pods, and other policies still apply", async (t) => {
  const policyTypes = ["Ingress"];
  const good = policy("x", "good", { policyTypes, ingress: [{ ports: [{ port: 81 }] }] });
  const unreadable = { matchExpressions: [{ key: "app", operator: "Near" }] };
  const invalid: NetworkPolicySpec[] = [
    { ingress: [{}, { ports: [{ port: 70_000 }] }] },
    { ingress: [{ ports: [{ port: 82, endPort: 80 }] }] },
    { ingress: [{ ports: [{ protocol: "tcp -j ACCEPT" }] }] },
    { ingress: [{ from: [{ ipBlock: { cidr: "10.0.0.0/8", except: ["no"] } }] }] },
    { ingress: [{ from: [{ podSelector: unreadable }] }] },
    { podSelector: unreadable, ingress: [{}] },
  ];
  for (const spec of invalid) {
    const planned = plan([policy("x", "bad", spec), good]);
    t.match(planned.problems, [{ object: { name: "bad" }, reason: "InvalidObject" }]);
    t.ok(packets.every((packet) => passes(planned, packet) === isAllowed([good], packet)));
    const alone = plan([policy("x", "bad", spec)]);
    t.notOk(passes(alone, { from: "10.9.0.1", to: "10.0.0.1", protocol: "TCP", port: 81 }));
  }
  const containers = [{ name: "c", ports: [{ name: "main", containerPort: 70_000 }] }];
  const badPod = { metadata: { namespace: "x", name: "bad" }, spec: { containers }, status: { podIP: "10.0.0.9" } };
  const named = plan([policy("x", "named", { ingress: [{ ports: [{ port: "main" }] }] })], undefined, [
    ...pods,
    badPod,
  ]);
  t.match(named.problems, [{ object: { kind: "Pod", name: "bad" } }]);
  t.same(named.rules.join().match(/--dport \d+/g), ["--dport 80", "--dport 81"]);
});
