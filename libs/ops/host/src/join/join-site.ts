// What a join needs in a cluster that spans sites.
import { formatIp, ipFamily, parseIpRange, routerAgentRange, type HostPlace } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import type { ClusterInfo, JoinResponse } from "@triarch/cluster-api";
import { managesNetwork, placeOf, usesWireGuard, type HostOutline } from "@triarch/host-files";
import { addressOf, typedSettings } from "@triarch/plans";
import { OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { callServer } from "./join-client.ts";
import { addressEvidence, describeUnprovenAddress } from "./address-evidence.ts";
import { isOnInterface } from "../network/held-address.ts";
import { planSiteRules, syncSiteRules } from "../network/site-rules.ts";

/** The servers reject one that another agent has, which among a hundred agents happens once in 160,000 joins. */
export function newRouterAgentAddress(platform: Platform): string {
  const { first, size } = assertDefined(parseIpRange(routerAgentRange), "the range is valid");
  return formatIp("IPv4", first + 1n + BigInt(platform.random.int(Number(size) - 2)));
}

/** Opens the way to the servers of the host's own site. @throws CommandError */
export async function enterSite(platform: Platform, host: HostOutline, servers: readonly HostPlace[]): Promise<void> {
  const rules = planSiteRules(placeOf(host), servers);
  if (rules.length > 0) await syncSiteRules(platform, ipFamily(host.address) ?? "IPv4", rules);
}

type Servers = Pick<JoinResponse, "servers" | "serverPlaces"> & { readonly caPem: string };

/**
 * A host behind NAT would become Ready and be unreachable, so its join fails now. NAT can apply to outgoing connections
 * alone, so a given address only gets a warning, unless the servers need the evidence to publish a WireGuard key.
 * @throws OperationError "hostCheckFailed"
 */
export async function requireProvenAddress(
  platform: Platform,
  host: HostOutline,
  servers: Servers,
  logger: Logger,
): Promise<void> {
  const nat = await detectNat(platform, host, { ...servers, hasJoined: false });
  if (nat === undefined) return;
  if (typedSettings(host.settings).advertiseAddress === undefined || needsEvidence(host))
    throw new OperationError("hostCheckFailed", nat.message, { remedy: nat.remedy });
  logger.warn(
    { check: "NAT" },
    `${nat.message}; if the other hosts do not reach it, \`triarch doctor\` has the remedy`,
  );
}

function needsEvidence({ role, settings }: HostOutline): boolean {
  return role === "agent" && usesWireGuard(settings);
}

/** @returns the problem, if the servers that respond all see the host at an address that is not its own */
export async function detectNat(
  platform: Platform,
  host: HostOutline,
  { caPem, servers, serverPlaces = [], hasJoined }: Servers & { readonly hasJoined: boolean },
): Promise<{ readonly message: string; readonly remedy: string } | undefined> {
  const isOwn = isOnInterface(platform, host.address);
  // An operator who advertises an address that no interface has knows of the NAT.
  if (!managesNetwork(host) || !(isOwn || needsEvidence(host))) return undefined;
  const source = isOwn ? { localAddress: host.address } : {};
  let seenAt: string | undefined;
  for (const { apiUrl } of servers.filter(({ name }) => name !== host.name)) {
    const info = await callServer<ClusterInfo>({ apiUrl, caPem }, "info", { ...source, platform }).catch(
      () => undefined,
    );
    if (info?.clientAddress === undefined) continue;
    const address = addressOf(apiUrl);
    const server = serverPlaces.find((place) => place.address === address) ?? { address };
    if (addressEvidence(placeOf(host), server, info.clientAddress) !== "none") return undefined;
    seenAt = info.clientAddress;
  }
  const { role, address } = host;
  return seenAt === undefined
    ? undefined
    : describeUnprovenAddress({ role, address, hasJoined, usesWireGuard: usesWireGuard(host.settings) }, seenAt);
}
