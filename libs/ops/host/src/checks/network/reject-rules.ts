// Firewalls without a front end that we know, such as the rules that some cloud images ship. A table counts if it denies
// whatever it has not accepted. Its accepting rules are read generously, so that a warning is rarely false.
import { containsAddress } from "@triarch/apimachinery";
import type { HostOutline } from "@triarch/host-files";
import { advisory, check, type Check } from "../check.ts";
import { coversPort, hostsPlaceholder, unprovenPorts, type RunProgram } from "./firewall-checks.ts";
import { denyingNftTables, matchesDevice, type Conditions } from "./nft-ruleset.ts";
import type { ProbeResults } from "../probe-results.ts";

interface AcceptRule {
  /** Addresses or ranges. Empty for any source. */
  readonly sources: readonly string[];
  /** As `coversPort` takes them. Undefined for any port. */
  readonly ports: string | undefined;
  readonly devices: readonly string[] | undefined;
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
  probed: ProbeResults,
): Promise<readonly Check[]> {
  const [program, hosts] = [host.address.includes(":") ? "ip6tables" : "iptables", hostsPlaceholder(host)];
  const [iptables, nftables] = await Promise.all([run(program, ["-w", "-S"]), nftTables(run, host, hosts)]);
  const tables = [...iptablesTables(program, iptables.stdout, hosts), ...nftables];
  return tables.map(({ title, accepts, remedy }) => {
    const isOpen = (port: string): boolean => accepts.some((rule) => admits(rule, port, host.address, device));
    const closed = unprovenPorts(host, probed).filter((port) => !isOpen(port));
    const problem = `${title} denies incoming connections, and no rule allows ${closed.join(", ")}`;
    return advisory(check(title, closed.length === 0, problem, `${remedy}, and save the rules`));
  });
}

/** A rule for a port counts whatever its source, since the other hosts' addresses are not known. */
function admits({ sources, ports, devices }: AcceptRule, port: string, address: string, ownDevice?: string): boolean {
  if (ports !== undefined) return coversPort(ports, port);
  if (sources.length > 0) return sources.some((source) => !source.includes("/") || containsAddress(source, address));
  return ownDevice !== undefined && matchesDevice(devices, ownDevice);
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
    devices: /(?<!!) -i (\S+)/.exec(line)?.slice(1),
  }));
  return [{ title: program, accepts, remedy: `${program} -I INPUT -s ${hosts} -j ACCEPT` }];
}

async function nftTables(run: RunProgram, { address }: HostOutline, hosts: string): Promise<Table[]> {
  const ownFamily = address.includes(":") ? "ip6" : "ip";
  return (await denyingNftTables(run, ownFamily, "input")).map(({ name, chainPath, accepts }) => ({
    title: `nftables table ${name}`,
    accepts: accepts.flatMap(nftAcceptRules),
    remedy: `nft insert rule ${chainPath} ${ownFamily} saddr ${hosts} accept`,
  }));
}

function nftAcceptRules({ saddr = [], dport, l4proto, iifname }: Conditions): AcceptRule[] {
  const protocols = ["tcp", "udp"].filter((protocol) => l4proto?.includes(protocol) ?? true);
  return protocols.map((protocol) => ({
    sources: saddr,
    ports: withProtocol(dport?.join(","), protocol),
    devices: iifname,
  }));
}

function withProtocol(ports: string | undefined, protocol: string | undefined): string | undefined {
  return ports === undefined || protocol === undefined ? ports : `${ports}/${protocol}`;
}
