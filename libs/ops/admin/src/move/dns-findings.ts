// What the nodes' DNS server makes of CoreDNS's configuration.
import type { ConfigMap } from "@triarch/apimachinery";
import { type Directive, ForwardingConfigError, loadCustomConfig, parseCorefile } from "@triarch/dns";
import { serviceAddress } from "@triarch/host-files";
import { setting, type Settings } from "@triarch/plans";
import type { Finding, Inventory } from "@triarch/migration";

const namespace = "kube-system";
/** The lines of k3s's and kubeadm's own Corefile. Their options change no answer. */
const stockLine =
  /^(errors|health|ready|kubernetes|prometheus|cache|loop|reload|loadbalance|log)( |$)|^forward \. \/etc\/resolv\.conf$|^import \/etc\/coredns\/custom\//;
const nodeHostsLine = "hosts /etc/coredns/NodeHosts";

export async function dnsFindings(inventory: Inventory, settings: Settings): Promise<Finding[]> {
  const coreDns = inventory.find("Deployment.apps", "coredns", namespace);
  // A CoreDNS that stays keeps reading its own configuration.
  if (coreDns !== undefined && inventory.after(coreDns) !== undefined) return [];
  const dataOf = (name: string) => inventory.get<ConfigMap>("ConfigMap", name, namespace)?.data;
  const cluster = { domain: setting(settings, "cluster-domain"), serverIps: [serviceAddress(settings, 10)] };
  const [corefile, custom] = [dataOf("coredns")?.["Corefile"], dataOf("coredns-custom")];
  const customProblems = async () => (await loadCustomConfig(custom ?? {}, cluster))?.ignored ?? [];
  return [
    ...(corefile === undefined ? [] : await findingsOf("coredns", async () => corefileChanges(corefile))),
    ...(corefile?.includes(nodeHostsLine) === true ? [nodeNamesFinding] : []),
    ...(custom === undefined ? [] : await findingsOf("coredns-custom", customProblems)),
  ];
}

const nodeNamesFinding: Finding = {
  subject: { kind: "ConfigMap", namespace, name: "coredns" },
  verdict: "replaced",
  reason: "each node serves cluster DNS, without NodeHosts; if pods look up nodes by name, list them in coredns-custom",
};

async function findingsOf(name: string, problemsOf: () => Promise<readonly string[]>): Promise<Finding[]> {
  const problems = await problemsOf().catch((error: unknown) => {
    if (!(error instanceof ForwardingConfigError)) throw error;
    return [`none of it takes effect: ${error.message}`];
  });
  const subject = { kind: "ConfigMap", namespace, name };
  if (problems.length === 0 && name === "coredns-custom") return [{ subject, verdict: "unchanged" }];
  return problems.map((reason) => ({ subject, verdict: "needsChange", reason }));
}

/** No Corefile is read here, so whatever the user added has to go into coredns-custom. */
function corefileChanges(corefile: string): string[] {
  const lineOf = ({ name, args }: Directive): string => [name, ...args].join(" ");
  const change = (directive: Directive, suffix: string): string =>
    `${directive.location}: ${directive.name.slice(0, 100)} has no effect, because no Corefile is read; ` +
    `move it to the ConfigMap coredns-custom, under a key that ends in ${suffix}`;
  // An entry of a hosts block is a line that begins with an address.
  const isStock = (directive: Directive): boolean =>
    lineOf(directive) === nodeHostsLine
      ? directive.block.every(({ name }) => !/[.:]/.test(name))
      : stockLine.test(lineOf(directive));
  return parseCorefile("Corefile", corefile).flatMap((server) => {
    if (!/^(dns:\/\/)?\.(:\d+)?$/.test(server.name)) return isStock(server) ? [] : change(server, ".server");
    return server.block.filter((directive) => !isStock(directive)).map((directive) => change(directive, ".override"));
  });
}
