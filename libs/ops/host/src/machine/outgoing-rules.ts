// What stands between this machine's own programs and the cluster: a firewall for outgoing traffic, or an HTTP proxy.
import { containsAddress } from "@triarch/apimachinery";
import type { HostOutline } from "@triarch/host-files/internal";
import { setting, typedSettings } from "@triarch/host-plan";
import { advisory, check, type Check } from "./check.ts";
import { hostsPlaceholder, type RunProgram } from "./firewall-checks.ts";
import { denyingNftTables } from "./nft-ruleset.ts";

/** The kubelet's probes, webhooks and the machine's requests to Services all go to pods. @returns only findings */
export async function checkOutgoingRules(host: HostOutline, run: RunProgram): Promise<readonly Check[]> {
  const [podRange = ""] = typedSettings(host.settings).clusterCidr;
  const family = podRange.includes(":") ? "ip6" : "ip";
  const program = `${family}tables`;
  const [{ stdout: rules }, nftables] = await Promise.all([
    run(program, ["-w", "-S"]),
    run("nft", ["-nn", "list", "ruleset"]),
  ]);
  const tables = denyingNftTables(nftables.stdout, family, "output").map(({ name, chainPath, acceptRules }) => ({
    title: `nftables table ${name}`,
    acceptRules,
    allow: (range: string): string => `nft insert rule ${chainPath} ${family} daddr ${range} accept`,
  }));
  if (/^-P OUTPUT DROP$|^-A OUTPUT -j (DROP|REJECT)\b/m.test(rules)) {
    const isUfw = rules.includes("-A OUTPUT -j ufw-");
    tables.push({
      title: isUfw ? "ufw" : program,
      acceptRules: rules.match(/^-A (?!INPUT|FORWARD|KUBE-|TRIARCH-).* -d .* ACCEPT$/gm) ?? [],
      allow: (range) => (isUfw ? `ufw allow out to ${range}` : `${program} -I OUTPUT -d ${range} -j ACCEPT`),
    });
  }
  return tables
    .filter(({ acceptRules }) => !acceptRules.some((rule) => rule.includes(podRange)))
    .map(({ title, allow }) => {
      const problem = `${title} denies outgoing connections, and no rule allows those to pods, such as the kubelet's probes`;
      const remedy = `${allow(podRange)} && ${allow(hostsPlaceholder(host))}, and save the rules`;
      return advisory(check("outgoing traffic", false, problem, remedy));
    });
}

/** triarch's own connections to hosts ignore these variables, and kubectl's do not. @returns only findings */
export function checkProxyVariables(
  { role, address, settings }: HostOutline,
  env: NodeJS.ProcessEnv,
): readonly Check[] {
  if (role !== "server" || !(env["HTTPS_PROXY"] || env["https_proxy"])) return [];
  const target = typedSettings(settings).virtualIp ?? address;
  const entries = (env["NO_PROXY"] || env["no_proxy"] || "").split(",").map((entry) => entry.trim());
  const exempts = (entry: string): boolean =>
    entry.includes("/")
      ? containsAddress(entry, target)
      : ["*", target, `${target}:${typedSettings(settings).port}`].includes(entry);
  if (entries.some(exempts)) return [];
  const problem = `HTTPS_PROXY is set, so kubectl would send its requests for ${target} to the proxy`;
  const remedy = `add ${target},${setting(settings, "service-cidr")} to NO_PROXY and no_proxy`;
  return [advisory(check("proxy variables", false, problem, remedy))];
}
