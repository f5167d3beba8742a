// Whether an agent has shown that its advertised address is its own. Every host routes that address into the tunnel to
// the agent, so one that could name any would capture their traffic to a name server or to the backups' bucket. Pure.
import { canonicalAddress, isBehindRouter, privateAddressBetween, type HostPlace } from "@triarch/apimachinery";
import type { HostRole } from "@triarch/plans";
import { isUnrouted } from "../network/unrouted-ranges.ts";

/**
 * A server sees the agents of its own site at their private addresses only. That says nothing of the advertised one,
 * which then needs a server of another site, or an administrator.
 *
 * @param source from where the agent's request has reached `server`
 */
export function addressEvidence(agent: HostPlace, server: HostPlace, source: string): "seen" | "inSite" | "none" {
  const from = canonicalAddress(source);
  if (isBehindRouter(agent) || from === agent.address) return "seen";
  return from !== undefined && from === privateAddressBetween(server, agent) && isUnrouted(from) ? "inSite" : "none";
}

export interface HostBehindNat {
  readonly role: HostRole;
  readonly address: string;
  readonly hasJoined: boolean;
  readonly usesWireGuard: boolean;
}

/** @param source from where the host's request has reached a server */
export function describeUnprovenAddress(host: HostBehindNat, source: string): { message: string; remedy: string } {
  const { role, address, hasJoined, usesWireGuard } = host;
  const from = canonicalAddress(source) ?? source;
  // A site of its own needs no knowledge of the other hosts' networks.
  const site = ["nat", ...(from.match(/[\da-f]+/g) ?? [])].join("-");
  const pass = (flags: string): string =>
    hasJoined ? `run \`triarch service install ${role} ${flags}\` on it` : `join it with ${flags}`;
  const withoutForwarding =
    role === "agent" ? pass("--behind-router") : "it can only be an agent, with --behind-router";
  const throughTunnel =
    `if NAT forwards all ports of ${from} to it, ${pass(`--advertise-address ${from} --private-address ${address} --site ${site}`)}; ` +
    `if nothing does, as behind a home router, ${withoutForwarding}`;
  return {
    message: `the servers see this ${role} at ${from}, and not at its address ${address}, so it is behind NAT`,
    remedy: usesWireGuard
      ? throughTunnel
      : `first run \`triarch config set pod-routing wireguard\` on a server; then, ${throughTunnel}. ` +
        `If all hosts do reach it at ${address}, ${hasJoined ? "change nothing" : `only ${pass(`--advertise-address ${address}`)}`}`,
  };
}
