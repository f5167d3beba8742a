// IPv6 addresses and ranges cost the most to validate for each value. Each kind has a case on each side of its threshold.
import { list, patch, post, work, type WorkCase, type WorkRequest } from "./requests.ts";

const policies = "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies";
const addresses = (count: number): string[] => list(count, (i) => `2001:db8::${(i + 1).toString(16)}`);
const ranges = (count: number): string[] => addresses(count).map((address) => `${address}/128`);

function policy(name: string, count: number): WorkRequest {
  const ingress = [{ from: [{ ipBlock: { cidr: "2001:db8::/32", except: ranges(count) } }] }];
  return post(policies, { metadata: { name }, spec: { podSelector: {}, ingress } });
}

function slice(name: string, count: number): WorkRequest {
  const endpoints = list(count / 100, () => ({ addresses: addresses(100) }));
  const object = { metadata: { name }, addressType: "IPv6", endpoints };
  return post("/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", object);
}

function service(name: string, count: number): WorkRequest {
  const spec = { type: "LoadBalancer", ports: [{ port: 80 }], loadBalancerSourceRanges: ranges(count) };
  return post("/api/v1/namespaces/default/services", { metadata: { name }, spec });
}

function podSpec(count: number, field: "hostAliases" | "nameservers") {
  const hostAliases = addresses(count).map((ip) => ({ ip }));
  const listed = field === "hostAliases" ? { hostAliases } : { dnsConfig: { nameservers: addresses(count) } };
  return { containers: [{ name: "c", image: "i" }], ...listed };
}

const templates = "/api/v1/namespaces/default/podtemplates";
const template = (name: string, spec: ReturnType<typeof podSpec>): WorkRequest =>
  post(templates, { metadata: { name }, template: { spec } });

export const addressCases: readonly WorkCase[] = [
  work("addresses: a policy on the main thread", 201, () => policy("a1", 570)),
  work("addresses: a policy on a worker", 201, () => policy("a2", 9_900)),
  work("addresses: a policy, patched", 200, () => [
    policy("a3", 9_000),
    patch(`${policies}/a3`, "merge", { spec: { podSelector: { matchLabels: { a: "b" } } } }),
  ]),
  work("addresses: a policy, copied", 200, () => [
    policy("a4", 500),
    patch(
      `${policies}/a4`,
      "json",
      list(20, () => ({ op: "copy", from: "/spec/ingress/0", path: "/spec/ingress/-" })),
    ),
  ]),
  work("addresses: a policy of aliases", 201, () => {
    const peer = JSON.stringify({ ipBlock: { cidr: "2001:db8::/32", except: ranges(200) } });
    const from = `[&p ${peer}${", *p".repeat(100)}]`;
    return post(policies, `metadata: {name: a5}\nspec: {podSelector: {}, ingress: [{from: ${from}}]}`, "yaml");
  }),
  work("addresses: a slice on the main thread", 201, () => slice("a6", 500)),
  work("addresses: a slice with few other values", 201, () => slice("a10", 1_900)),
  work("addresses: a slice on a worker", 201, () => slice("a7", 9_500)),
  work("addresses: a Service on the main thread", 201, () => service("a8", 570)),
  work("addresses: a Service on a worker", 201, () => service("a9", 9_900)),
  work("addresses: a template's host aliases", 201, () => template("a11", podSpec(4_900, "hostAliases"))),
  work("addresses: a template's name servers", 422, () => template("a12", podSpec(9_900, "nameservers"))),
  work("addresses: host aliases as YAML aliases", 201, () => {
    const spec = `{containers: [{name: c, image: i}], hostAliases: [&a {ip: "2001:db8::1"}${", *a".repeat(900)}]}`;
    return post(templates, `metadata: {name: a13}\ntemplate: {spec: ${spec}}`, "yaml");
  }),
  work("addresses: a pod's own", 422, () => [
    post("/api/v1/namespaces/default/pods", { metadata: { name: "a14" }, spec: podSpec(0, "hostAliases") }),
    patch("/api/v1/namespaces/default/pods/a14/status", "merge", {
      status: { podIPs: addresses(4_900).map((ip) => ({ ip })) },
    }),
  ]),
  work("addresses: an Ingress's status", 200, () => {
    const ingresses = "/apis/networking.k8s.io/v1/namespaces/default/ingresses";
    const spec = { defaultBackend: { service: { name: "s", port: { number: 80 } } } };
    const status = { loadBalancer: { ingress: addresses(4_900).map((ip) => ({ ip })) } };
    return [
      post(ingresses, { metadata: { name: "a15" }, spec }),
      patch(`${ingresses}/a15/status`, "merge", { status }),
    ];
  }),
];
