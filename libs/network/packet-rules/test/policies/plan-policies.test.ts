// Plans are run by a small interpreter. kube-proxy's tests run them in the kernel.
import { hash } from "node:crypto";
import t from "tap";
import { containsAddress, type NetworkPolicySpec, type Pod } from "@triarch/apimachinery";
import { planPolicies, policyChain } from "@triarch/packet-rules";

const pod = (namespace: string, app: string, podIP?: string, phase = "Running"): Pod => ({
  metadata: { namespace, name: `${app}-${podIP}`, labels: { app } },
  spec: { containers: [{ name: "c", ports: [{ name: "main", containerPort: app === "db" ? 5432 : 80 }] }] },
  status: { phase, ...(podIP === undefined ? {} : { podIP }) },
});
const [db, web, devWeb, devTool, finished] = ["10.0.0.2", "10.0.0.3", "10.0.0.4", "10.0.0.5", "10.0.0.6"];
const running = [
  pod("prod", "db", db),
  pod("prod", "web", web),
  pod("dev", "web", devWeb),
  pod("dev", "tool", devTool),
  pod("prod", "web", finished, "Failed"),
];
const app = (name: string) => ({ podSelector: { matchLabels: { app: name } } });
const dev = { namespaceSelector: { matchLabels: { name: "dev" } } };

/** Whether the policies of namespace "prod" let a new TCP connection pass. */
function firewall(specs: NetworkPolicySpec[], pods = running): (from: string, to: string, port?: number) => boolean {
  const { rules } = planPolicies(
    {
      family: "IPv4",
      namespaces: ["prod", "dev"].map((name) => ({ metadata: { name, labels: { name } } })),
      podsIn: (namespace) => pods.filter(({ metadata }) => metadata?.namespace === namespace),
      policiesIn: (namespace) => (namespace === "prod" ? specs.map((spec) => ({ spec })) : []),
    },
    { pods, podCidr: "10.0.0.0/24", dnsIps: [], digest: (text) => hash("sha256", text) },
  );
  return (from, to, port = 80) => {
    let marked = false;
    const matches = (rule: string): boolean =>
      !/conntrack|addrtype|-p udp/.test(rule) &&
      !(marked && rule.includes("! --mark")) &&
      Number(/--dport (\d+)/.exec(rule)?.[1] ?? port) === port &&
      [...rule.matchAll(/( !)? -([sd]) (\S+)/g)].every(
        ([, not, side, cidr = ""]) => containsAddress(cidr, side === "s" ? from : to) === (not === undefined),
      );
    const passes = (chain: string): boolean => {
      for (const rule of rules.filter((candidate) => candidate.startsWith(`-A ${chain} `))) {
        if (!matches(rule)) continue;
        const target = /-j (\S+)/.exec(rule)?.[1] ?? "";
        if (target === "RETURN") break;
        if (target === "MARK") marked = !rule.includes(" 0x0/");
        else if (target === "DROP" || !passes(target)) return false;
      }
      return true;
    };
    return passes(policyChain);
  };
}

t.test("peers", async (t) => {
  const clients = (...specs: NetworkPolicySpec[]) =>
    [web, devWeb, devTool, finished].filter((ip) => firewall(specs)(ip, db));
  t.same(clients(app("db")), [], "no rules");
  t.same(clients(app("db"), { ingress: [{}] }), [web, devWeb, devTool, finished], "policies add up");
  t.same(clients({ ingress: [{ from: [app("web")] }] }), [web], "running pods of the policy's namespace");
  t.same(clients({ ingress: [{ from: [{ ...dev, ...app("web") }] }] }), [devWeb], "both selectors");
  t.same(clients({ ingress: [{ from: [dev, app("web")] }] }), [web, devWeb, devTool], "either selector");
  t.same(clients({ ingress: [{ from: [{ ipBlock: { cidr: "::/0" } }, app("none")] }] }), [], "peers without addresses");
  t.same(
    clients({ ingress: [{ from: [{ ipBlock: { cidr: "10.0.0.0/24", except: ["10.0.0.4/30"] } }, dev] }] }),
    [web, devWeb, devTool],
    "an exception binds only its block",
  );
});

t.test("egress resolves a named port on the destination, and does not override ingress", async (t) => {
  const egress = { ...app("web"), policyTypes: ["Egress"], egress: [{ ports: [{ port: "main" }] }] };
  const allows = firewall([egress]);
  t.same([allows(web, db, 5432), allows(web, db), allows(web, devWeb), allows(db, web)], [true, false, true, true]);
  t.notOk(firewall([egress, app("db")])(web, db, 5432));
});

t.test("an isolated pod is protected before its address is published", async (t) => {
  const allows = firewall([app("db")], [...running, pod("prod", "db")]);
  t.same([allows(web, "10.0.0.9"), allows(web, devWeb), allows(web, "10.0.1.9")], [false, true, true]);
});
