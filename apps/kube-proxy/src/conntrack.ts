// Deletes the conntrack entries of UDP flows to endpoints that are gone, and of connections to a lost server or node.
import { listLinks } from "@triarch/cni";
import { CommandError, outputOf, tryCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { familyOf, staleUdpFlows, type IpFamily, type UdpFlow, type UdpFrontend } from "@triarch/packet-rules";

/** Must run after the rules are written, or the next packet would recreate the entry. */
export async function clearStaleFlows(family: IpFamily, frontends: readonly UdpFrontend[]): Promise<void> {
  if (frontends.length === 0) return;
  const udp = ["-f", family.toLowerCase(), "-p", "udp"];
  const listing = await tryCommand("conntrack", ["-L", ...udp], { platform: systemPlatform });
  // Without a flow it prints only a count, as an error message.
  const hasNone = listing.exitCode === 0 && /\b0 flow entries/.test(listing.stderr);
  const flows = hasNone ? [] : parseFlows(outputOf("conntrack -L", listing));
  const localIps = new Set((await listLinks()).flatMap((link) => link.addresses.map(({ ip }) => ip)));
  const filters = staleUdpFlows(flows, frontends, localIps).map(
    ({ destination, replySource }) =>
      `--orig-dst ${destination.ip} --dport ${destination.port} --reply-src ${replySource.ip} --reply-port-src ${replySource.port}`,
  );
  for (const filter of new Set(filters)) await deleteEntries([...udp, ...filter.split(" ")]);
}

/** Deletes the entries of TCP connections that reach this endpoint through this Service address. @returns those that were established */
export async function forgetConnections(
  family: IpFamily,
  serviceIp: string,
  endpoint: UdpFlow["replySource"],
): Promise<Connection[]> {
  const tcp = ["-f", family.toLowerCase(), "-p", "tcp", "--orig-dst", serviceIp];
  return takeConnections([...tcp, "--reply-src", endpoint.ip, "--reply-port-src", String(endpoint.port)]);
}

/** As its client sees it. */
export interface Connection {
  readonly client: UdpFlow["destination"];
  readonly server: UdpFlow["destination"];
}

/** Deletes the entries of TCP connections that end at this address. @returns those that were established */
export async function takeConnectionsTo(
  ip: string,
  { onlyTranslated }: { readonly onlyTranslated: boolean },
): Promise<Connection[]> {
  const filter = [
    "-f",
    familyOf(ip).toLowerCase(),
    "-p",
    "tcp",
    "--reply-src",
    ip,
    ...(onlyTranslated ? ["--dst-nat"] : []),
  ];
  return takeConnections(filter);
}

async function takeConnections(filter: readonly string[]): Promise<Connection[]> {
  const entries = (await deleteEntries(filter)).matchAll(/ESTABLISHED src=(\S+) dst=(\S+) sport=(\d+) dport=(\d+)/g);
  return [...entries].map(([, clientIp = "", serverIp = "", clientPort, serverPort]) => ({
    client: { ip: clientIp, port: Number(clientPort) },
    server: { ip: serverIp, port: Number(serverPort) },
  }));
}

/** @returns the entries, one on each line */
async function deleteEntries(filter: readonly string[]): Promise<string> {
  const result = await tryCommand("conntrack", ["-D", ...filter], { platform: systemPlatform });
  // conntrack also exits with 1 when there are none.
  if (result.exitCode !== 0 && !result.stderr.includes("0 flow entries"))
    throw new CommandError("conntrack -D", result);
  return result.stdout;
}

function parseFlows(text: string): UdpFlow[] {
  const entries = text.matchAll(/ dst=(\S+) sport=\d+ dport=(\d+) .*?src=(\S+) dst=\S+ sport=(\d+)/g);
  return [...entries].map(([, ip = "", port, replyIp = "", replyPort]) => ({
    destination: { ip, port: Number(port) },
    replySource: { ip: replyIp, port: Number(replyPort) },
  }));
}
