import * as fc from "fast-check";
import t from "tap";
import { podRules, screenPorts, type HostPortConfig } from "../src/host-ports/host-port-rules.ts";
import { allPortmapChains, portmapPodChains } from "../src/migrations.ts";

const config: HostPortConfig = { family: "IPv4", clusterCidr: "10.244.0.0/16", dnsIps: [], openCidrs: undefined };
const podWith = (hostIp: string, name = "web") => ({
  namespace: "default",
  name,
  uid: "1",
  ips: ["10.244.0.2"],
  ports: [{ hostIp, hostPort: 443, containerPort: 8443, protocol: "tcp" }],
});

t.test("each hostPort is opened or reported, and no string becomes part of a rule", async (t) => {
  const text = fc.oneof(fc.string({ unit: "binary-ascii" }), fc.ipV4(), fc.ipV6(), fc.ipV4Extended());
  const shape = /^-A [A-Z-]+( -d [\d.]+\/32)? -p tcp -m comment --comment "[\w./-]+" -m tcp --dport 443 -j [\w .:-]+$/;
  const property = fc.property(text, text, (hostIp, name) => {
    const pod = podWith(hostIp, name);
    const { ports, skipped } = screenPorts(pod, config);
    return ports.length + skipped.length === 1 && podRules(pod, ports).nat?.rules.every((rule) => shape.test(rule));
  });
  await t.resolves(fc.assert(property, { seed: 1, numRuns: 300 }));
});

t.test("a pod cannot choose an address that the operator has closed", async (t) => {
  const screen = (hostIp: string) => screenPorts(podWith(hostIp), { ...config, openCidrs: ["192.0.2.0/24"] });
  t.match(screen("203.0.113.1").skipped, [{ reason: "ReservedAddress", message: /nodeport-addresses/ }]);
  const opened = ["203.0.113.1", "192.0.2.1", "127.0.0.1", "0.0.0.0"].flatMap((ip) => screen(ip).ports);
  t.strictSame(
    opened.map(({ hostIp }) => hostIp),
    ["192.0.2.1", "127.0.0.1", undefined],
  );
});

t.test("portmap's chains of other networks stay", async (t) => {
  const jump = (network: string, chain: string) =>
    `-A CNI-HOSTPORT-DNAT -p tcp -m comment --comment "dnat name: \\"${network}\\" id: \\"1\\"" -m multiport --dports 80 -j ${chain}`;
  const nat = new Map([
    ["CNI-HOSTPORT-DNAT", [jump("triarch", "CNI-DN-a"), jump("podman", "CNI-DN-b")]],
    ["CNI-DN-a", []],
    ["CNI-DN-b", []],
  ]);
  t.same(portmapPodChains(nat), ["CNI-DN-a"]);
  t.same(allPortmapChains(nat), ["CNI-DN-a"]);
});
