// Firewalls without a front end that we know, such as the rules that some cloud images ship. A table counts if it denies
// whatever it has not accepted. Its accepting rules are read generously, so that a warning is rarely false.
import { containsAddress } from "@triarch/apimachinery";
import type { HostOutline } from "@triarch/host-files/internal";
import { advisory, check, type Check } from "./check.ts";
import { coversPort, hostsPlaceholder, inboundPorts, type RunProgram } from "./firewall-checks.ts";
import { denyingNftTables } from "./nft-ruleset.ts";

interface AcceptRule {
  /** Addresses or ranges. Empty for any source. */
  readonly sources: readonly string[];
  /** As `coversPort` takes them. Undefined for any port. */
  readonly ports: string | undefined;
  readonly device: string | undefined;
}

interface Table {
  readonly title: string;
  readonly accepts: readonly AcceptRule[];
  /** A command that lets the hosts in. */
  readonly remedy: string;
}

/** @param device the interface that has the host's address */
export async function checkRejectRules(
  host: HostOutline,
  device: string | undefined,
  run: RunProgram,
): Promise<readonly Check[]> {
  const [program, hosts] = [host.address.includes(":") ? "ip6tables" : "iptables", hostsPlaceholder(host)];
  const [iptables, nftables] = await Promise.all([run(program, ["-w", "-S"]), run("nft", ["-nn", "list", "ruleset"])]);
  const tables = [...iptablesTables(program, iptables.stdout, hosts), ...nftTables(nftables.stdout, host, hosts)];
  return tables.map(({ title, accepts, remedy }) => {
    const isOpen = (port: string): boolean => accepts.some((rule) => admits(rule, port, host.address, device));
    const closed = inboundPorts(host).filter((port) => !isOpen(port));
    const problem = `${title} denies incoming connections, and no rule allows ${closed.join(", ")}`;
    return advisory(check(title, closed.length === 0, problem, `${remedy}, and save the rules`));
  });
}

/** A rule for a port counts whatever its source, since the other hosts' addresses are not known. */
function admits({ sources, ports, device }: AcceptRule, port: string, address: string, ownDevice?: string): boolean {
  if (ports !== undefined) return coversPort(ports, port);
  if (sources.length > 0) return sources.some((source) => !source.includes("/") || containsAddress(source, address));
  return device !== undefined && device === ownDevice;
}

function iptablesTables(program: string, listing: string, hosts: string): Table[] {
  const lines = listing.split("\n").map((line) => line.replace(/ -m comment --comment (".*"|\S+)/, ""));
  const denies = lines.some((line) => /^-P INPUT DROP$|^-A INPUT -j (DROP|REJECT)\b/.test(line));
  // ufw has a check of its own.
  if (!denies || lines.includes("-A INPUT -j ufw-before-input")) return [];
  const accepting = lines.filter((line) =>
    /^-A (?!FORWARD|OUTPUT|DOCKER|KUBE-|TRIARCH-(?!INPUT)).* -j ACCEPT$/.test(line),
  );
  const accepts = accepting.map((line) => ({
    sources:
      /(?<!!) -s (\S+)/
        .exec(line)?.[1]
        ?.replace(/\/(32|128)$/, "")
        .split(",") ?? [],
    ports: withProtocol(/--dports? (\S+)/.exec(line)?.[1], / -p (\w+)/.exec(line)?.[1]),
    device: /(?<!!) -i (\S+)/.exec(line)?.[1],
  }));
  return [{ title: program, accepts, remedy: `${program} -I INPUT -s ${hosts} -j ACCEPT` }];
}

function nftTables(ruleset: string, { address }: HostOutline, hosts: string): Table[] {
  const ownFamily = address.includes(":") ? "ip6" : "ip";
  return denyingNftTables(ruleset, ownFamily, "input").map(({ name, chainPath, acceptRules }) => ({
    title: `nftables table ${name}`,
    accepts: acceptRules.map(nftAcceptRule),
    remedy: `nft insert rule ${chainPath} ${ownFamily} saddr ${hosts} accept`,
  }));
}

function nftAcceptRule(line: string): AcceptRule {
  const valuesOf = (field: string): string[] | undefined =>
    new RegExp(`\\b${field} (\\{[^}]*\\}|\\S+)`)
      .exec(line)?.[1]
      ?.replace(/[{}" ]/g, "")
      .split(",");
  return {
    sources: valuesOf("saddr") ?? [],
    ports: withProtocol(valuesOf("dport")?.join(","), /\b(tcp|udp) dport/.exec(line)?.[1]),
    device: valuesOf("iif(?:name)?")?.[0],
  };
}

function withProtocol(ports: string | undefined, protocol: string | undefined): string | undefined {
  return ports === undefined || protocol === undefined ? ports : `${ports}/${protocol}`;
}
