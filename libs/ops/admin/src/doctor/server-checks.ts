// Real connections between this host and the other servers, in both directions.
import { join } from "node:path";
import { supervisorUrl } from "@triarch/cluster-api";
import {
  advisory,
  callPeer,
  check,
  detectNat,
  discoverCa,
  inboundPorts,
  runProbes,
  type Check,
  type Probe,
  type ProbesResponse,
} from "@triarch/host";
import { isListening, readTls, type DirectoryOf } from "@triarch/host-files";
import { addressOf, type ServerEndpoint } from "@triarch/plans";
import { messageOf, OperationError } from "@triarch/reporting";
import { publicKeyPin } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { losesLargePackets } from "./path-mtu.ts";

type HostDirectory = DirectoryOf<"server" | "agent">;

const probesTimeoutMs = 5_000;

/** Each other server has a path for large packets, the same CA, a clock that agrees, and open ports. */
export function checkServers(platform: Platform, directory: HostDirectory): Promise<readonly Check[]> {
  return Promise.all(
    otherServers(directory).map(async (server) => {
      const target = {
        host: addressOf(server.apiUrl),
        port: Number(new URL(supervisorUrl(server.apiUrl)).port || 443),
      };
      const [isBlackHole, checked] = await Promise.all([
        losesLargePackets(platform, target),
        checkServer(platform, directory, server),
      ]);
      if (!isBlackHole) return checked;
      const problem = `${target.host} responds to small requests, but large packets are lost: the path has an MTU black hole`;
      const remedy =
        "set the MTU of the hosts' interfaces to that of the network, or let its ICMP errors for large packets through";
      return check(checked.name, false, problem, remedy);
    }),
  );
}

/** Nothing unless the host is behind NAT. The other hosts see only that its ports are closed. */
export async function checkNat(platform: Platform, { spec, paths }: HostDirectory): Promise<readonly Check[]> {
  // `checkServers` reports a missing CA.
  const caPem = await platform.files.readFile(join(paths.pki, "ca.crt"), "utf8").catch(() => "");
  const nat = await detectNat(platform, spec, { ...spec, caPem, hasJoined: true });
  return nat === undefined ? [] : [advisory(check("NAT", false, nat.message, nat.remedy))];
}

function otherServers({ spec }: HostDirectory): readonly ServerEndpoint[] {
  return spec.servers.filter(({ name }) => name !== spec.name);
}

async function checkServer(
  platform: Platform,
  { spec, paths }: HostDirectory,
  { name, apiUrl, etcdUrl, peerUrl }: ServerEndpoint,
): Promise<Check> {
  try {
    const caPem = await platform.files.readFile(join(paths.pki, "ca.crt"), "utf8");
    await discoverCa(apiUrl, publicKeyPin(caPem), { platform });
  } catch (error) {
    const remedy = (error instanceof OperationError && error.remedy) || "check the pki folder";
    return check(`server ${name}`, false, messageOf(error), remedy);
  }
  const closed: string[] = [];
  for (const url of spec.role === "server" ? [apiUrl, etcdUrl, peerUrl] : [apiUrl])
    if (!(await isListening(new URL(url), { platform }))) closed.push(url);
  const problem = `cannot connect to ${closed.join(", ")}`;
  return check(`server ${name}`, closed.length === 0, problem, "check that server and the firewall");
}

/**
 * Has the other servers connect to this one's listening TCP ports. An agent has no credential for that request.
 * @returns nothing if no server responds
 */
export async function probeInbound(
  platform: Platform,
  directory: HostDirectory,
): Promise<{ readonly check: Check; readonly ports: ReadonlyMap<string, boolean> } | undefined> {
  const { spec, paths } = directory;
  if (spec.role !== "server") return undefined;
  const wanted = inboundPorts(spec)
    .filter((port) => port.endsWith("/tcp"))
    .map((port): Probe => ({ kind: "connect", host: spec.address, port: parseInt(port, 10) }));
  const local = await runProbes(wanted, { platform });
  const probes = wanted.filter((_, i) => local.passed[i]);
  if (probes.length === 0) return undefined;
  const ports = probes.map(({ port }) => `${port}/tcp`);
  const requests = otherServers(directory).map(async ({ name, apiUrl }) => {
    const tls = await readTls(paths, "admin", { platform });
    const options = { platform, timeoutMs: probesTimeoutMs };
    const { passed } = await callPeer<ProbesResponse>(apiUrl, tls, "probes", { probes }, options);
    return { name, closed: ports.filter((_, i) => passed[i] !== true) };
  });
  // `checkServers` reports the servers that do not respond.
  const reports = (await Promise.allSettled(requests)).flatMap((ended) => ("value" in ended ? [ended.value] : []));
  if (reports.length === 0) return undefined;
  const problems = reports
    .filter(({ closed }) => closed.length > 0)
    .map(({ name, closed }) => `${name} cannot connect to ${closed.join(", ")}`);
  const detail =
    problems.join("; ") || `${reports.map(({ name }) => name).join(", ")} connected to ${ports.join(", ")}`;
  const remedy = "allow the cluster's hosts in this host's firewall, and in the network's";
  return {
    check: { ...advisory(check("inbound ports", problems.length === 0, detail, remedy)), detail },
    ports: new Map(ports.map((port) => [port, reports.every(({ closed }) => !closed.includes(port))])),
  };
}
