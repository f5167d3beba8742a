// Deletes the conntrack entries of UDP flows that lead to endpoints that are gone.
import { listLinks } from "@triarch/cni";
import { CommandError, runCommand, tryCommand } from "@triarch/machine";
import { staleUdpFlows, type IpFamily, type UdpFlow, type UdpFrontend } from "@triarch/service-rules";

/** Must run after the rules are written, or the next packet would recreate the entry. */
export async function clearStaleFlows(family: IpFamily, frontends: readonly UdpFrontend[]): Promise<void> {
  if (frontends.length === 0) return;
  const udp = ["-f", family.toLowerCase(), "-p", "udp"];
  const flows = parseFlows(await runCommand("conntrack", ["-L", ...udp]));
  const localIps = new Set((await listLinks()).flatMap((link) => link.addresses.map(({ ip }) => ip)));
  const filters = staleUdpFlows(flows, frontends, localIps).map(
    ({ destination, replySource }) =>
      `--orig-dst ${destination.ip} --dport ${destination.port} --reply-src ${replySource.ip} --reply-port-src ${replySource.port}`,
  );
  for (const filter of new Set(filters)) {
    const result = await tryCommand("conntrack", ["-D", ...udp, ...filter.split(" ")]);
    // conntrack also exits with 1 when the entries have expired in the meantime.
    if (result.exitCode !== 0 && !result.stderr.includes("0 flow entries"))
      throw new CommandError("conntrack -D", result);
  }
}

function parseFlows(text: string): UdpFlow[] {
  const entries = text.matchAll(/ dst=(\S+) sport=\d+ dport=(\d+) .*?src=(\S+) dst=\S+ sport=(\d+)/g);
  return [...entries].map(([, ip = "", port, replyIp = "", replyPort]) => ({
    destination: { ip, port: Number(port) },
    replySource: { ip: replyIp, port: Number(replyPort) },
  }));
}
