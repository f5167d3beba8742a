// What stands between this machine's own programs and the cluster: a firewall for outgoing traffic, or an HTTP proxy.
import { containsAddress } from "@triarch/apimachinery";
import type { HostOutline } from "@triarch/host-files";
import { setting, typedSettings } from "@triarch/plans";
import { advisory, check, type Check } from "../check.ts";
import { hostsPlaceholder, type RunProgram } from "./firewall-checks.ts";
import { admitsPods, denyingNftTables } from "./nft-ruleset.ts";

/** The kubelet's probes, webhooks and the machine's requests to Services all go to pods. @returns only findings */
export async function checkOutgoingRules(host: HostOutline, run: RunProgram): Promise<readonly Check[]> {
  const [podRange = ""] = typedSettings(host.settings).clusterCidr;
  const family = podRange.includes(":") ? "ip6" : "ip";
  const program = `${family}tables`;
  const [{ stdout: rules }, nftables] = await Promise.all([
    run(program, ["-w", "-S"]),
    denyingNftTables(run, family, "output"),
  ]);
  const tables = nftables.map((table) => ({
    title: `nftables table ${table.name}`,
    allowsPods: admitsPods(table, podRange),
    allow: (range: string): string => `nft insert rule ${table.chainPath} ${family} daddr ${range} accept`,
  }));
  if (/^-P OUTPUT DROP$|^-A OUTPUT -j (DROP|REJECT)\b/m.test(rules)) {
    const isUfw = rules.includes("-A OUTPUT -j ufw-");
    const acceptRules = rules.match(/^-A (?!INPUT|FORWARD|KUBE-|TRIARCH-).* -d .* ACCEPT$/gm) ?? [];
    tables.push({
      title: isUfw ? "ufw" : program,
      allowsPods: acceptRules.some((rule) => rule.includes(podRange)),
      allow: (range) => (isUfw ? `ufw allow out to ${range}` : `${program} -I OUTPUT -d ${range} -j ACCEPT`),
    });
  }
  return tables
    .filter(({ allowsPods }) => !allowsPods)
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
