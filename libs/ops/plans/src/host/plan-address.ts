// Follows a host's address, and distinguishes a moved data directory from a copied one (I5).
import { typedSettings } from "@triarch/apimachinery";
import type { DesiredHost, QuorumMember } from "../model/desired.ts";
import { addressOf, type ServerEndpoint } from "../model/endpoint.ts";
import { isStarted, type Peer } from "../model/observed.ts";
import { blocked, recording, refused, type HostAction, type HostPlan, type HostView } from "../model/plan.ts";
import { currentPeers, ownQuorum } from "./plan-incarnation.ts";

const formerAddressesMax = 8;
/** Past this, those that were seen first are forgotten. */
const foreignAddressesMax = 64;
const serversMax = 16;

export function planCopy(view: HostView): HostPlan | undefined {
  const { desired, observed } = view;
  if (desired.role === "agent") return undefined;
  const peers = currentPeers(view);
  const isServing = isStarted(observed.groups.apiserver);
  const twin = peers.find(
    (peer) => peer.name === desired.name && !isServing && (peer.isServing || peer.runId < observed.runId),
  );
  const successor = [...desired.servers, ...peers.flatMap((peer) => [peer.endpoint, ...peer.servers])].find(
    (server) => server.id !== undefined && server.id === desired.endpoint.id && isNewer(server, desired.endpoint),
  );
  const other = twin?.endpoint ?? successor;
  if (other === undefined) return undefined;
  return refused(
    "alreadyRunning",
    `${desired.name} ${twin ? "is already running at" : "has moved to"} ${addressOf(other.apiUrl)}, so this data directory is a copy`,
    "to add a server, delete this directory and join with a token and another --name",
  );
}

/** Two copies that moved equally often are ordered by their URLs, alike on all hosts. */
function isNewer(left: ServerEndpoint, right: ServerEndpoint): boolean {
  const [leftMoves, rightMoves] = [left.moves ?? 0, right.moves ?? 0];
  return leftMoves > rightMoves || (leftMoves === rightMoves && leftMoves > 0 && left.peerUrl > right.peerUrl);
}

export function planAddress({ desired, observed }: HostView): HostPlan | undefined {
  const { address } = desired;
  const isGone = address.isLocal && !observed.hasAddress;
  const next = address.requested ?? (isGone && !isChosen(desired) ? observed.detectedAddress : undefined);
  // A server's original may still run at the old address. An agent may get no certificates before it has moved.
  if (observed.peers === undefined && (desired.role === "server" || next === undefined)) return undefined;
  if (next !== undefined) {
    const { device, prefixLength, foreign } = address;
    const former = [address.current, ...address.former].slice(0, formerAddressesMax);
    const place =
      address.requested === undefined ? { isLocal: true, device, prefixLength, foreign } : { isLocal: false };
    // Following DHCP does not approve of an earlier move.
    const isIntended = address.requested !== undefined || address.moves === 0 || address.isIntended === true;
    const moved = { current: next, moves: address.moves + 1, ...place, former, isIntended };
    return recording({ address: moved }, `moved from ${address.current} to ${next}`);
  }
  if (isGone) {
    const remedy = `bring it back, or move this host: stop it, and run \`triarch ${desired.role} --advertise-address IP\``;
    return blocked("hostCheckFailed", `${address.current} is no longer an address of this machine`, remedy);
  }
  const device = observed.addressDevice ?? address.device;
  const isRecorded = !observed.hasAddress || (address.isLocal && device === address.device);
  return isRecorded ? undefined : recording({ address: { ...address, isLocal: true, device } });
}

/** Records what tells a new lease from another program's floating address. Nothing waits for it: the disk may be full. */
export function linkActions({ desired: { address }, observed: { addressLink } }: HostView): readonly HostAction[] {
  if (addressLink === undefined) return [];
  const { prefixLength } = addressLink;
  const known = address.foreign ?? [];
  const others = addressLink.others.slice(0, foreignAddressesMax);
  if (prefixLength === address.prefixLength && others.every((other) => known.includes(other))) return [];
  const foreign = [...new Set([...others, ...known])].slice(0, foreignAddressesMax);
  return [{ kind: "record", change: { address: { ...address, prefixLength, foreign } } }];
}

/**
 * The store rejects a peer URL that another member has, so servers that have swapped addresses would wait for each other.
 * It compares strings: with a final slash, the URL leads to the same port, and this member's old one becomes free.
 */
export function availablePeerUrl({ id, peerUrl }: ServerEndpoint, members: readonly QuorumMember[]): string {
  const isTaken = members.some((member) => member.id !== id && member.peerUrl === peerUrl);
  return isTaken ? `${peerUrl}/` : peerUrl;
}

/**
 * Whether a setting names the address. Releases up to 0.4.0 also stored a detected one as `advertise-address`, and
 * nothing tells the two apart, so such a host waits too.
 */
function isChosen({ address, settings: { values } }: DesiredHost): boolean {
  const { advertiseAddress, bindAddress } = typedSettings(values);
  return [advertiseAddress, bindAddress].includes(address.current);
}

/**
 * The set of voters comes from a quorum. Their addresses are passed between hosts, because a quorum needs them first.
 */
export function planServerList(view: HostView): HostPlan | undefined {
  const { desired } = view;
  if (desired.servers.length === 0) return undefined;
  const peers = currentPeers(view);
  const voters = ownQuorum(view)?.servers ?? hearsay(view, peers) ?? withMovedNewcomers(desired, peers);
  const known = [desired.endpoint, ...desired.servers, ...peers.flatMap((peer) => [peer.endpoint, ...peer.servers])];
  const servers = voters.map((voter) => {
    const isSame = ({ id, name }: ServerEndpoint) => id !== undefined && name === voter.name && id === (voter.id ?? id);
    return known.filter(isSame).reduce((best, entry) => (isNewer(entry, best) ? entry : best), voter);
  });
  const formerServers = desired.formerServers.filter(
    (former) => former.name !== desired.name && !servers.some((server) => isSameServer(desired, server, former)),
  );
  const isUnchanged =
    keyOf(servers) === keyOf(desired.servers) && formerServers.length === desired.formerServers.length;
  return isUnchanged || servers.length === 0 ? undefined : recording({ servers, formerServers });
}

/** A member that joined and moved since this host last had a quorum may be needed for the next one. */
function withMovedNewcomers({ role, servers }: DesiredHost, peers: readonly Peer[]): readonly ServerEndpoint[] {
  const isNewcomer = ({ id, name, moves = 0 }: ServerEndpoint): boolean =>
    moves > 0 && !servers.some((server) => (server.id === undefined ? server.name === name : server.id === id));
  const newcomer = role === "server" ? peers.map(({ endpoint }) => endpoint).find(isNewcomer) : undefined;
  return newcomer === undefined || servers.length >= serversMax ? servers : [...servers, newcomer];
}

/**
 * An agent keeps notifying a server of the same name at another address, because the cluster may have been rebuilt
 * under the same names.
 */
function isSameServer({ role }: DesiredHost, left: ServerEndpoint, right: ServerEndpoint): boolean {
  return left.apiUrl === right.apiUrl || (role === "server" && left.name === right.name);
}

/** An agent cannot read the store. Of several peers, the first that has a quorum counts. */
function hearsay({ desired }: HostView, peers: readonly Peer[]): readonly ServerEndpoint[] | undefined {
  return desired.role === "agent" ? peers.find((peer) => peer.hasQuorum)?.servers : undefined;
}

function keyOf(servers: readonly ServerEndpoint[]): string {
  return servers
    .map(({ name, id, moves, apiUrl, etcdUrl, peerUrl }) => [name, id, moves, apiUrl, etcdUrl, peerUrl])
    .join();
}
