// What `triarch status` says about this host's WireGuard tunnel. Pure.
import { isReady } from "@triarch/apimachinery";
import type { MeshPlan } from "@triarch/wireguard";
import { internalIps, apiServerIps, type ClusterView } from "../cluster-state.ts";
import type { ProxyFlags } from "../flags.ts";
import { nameList } from "../pod-paths/verdict.ts";

export interface TunnelObservations {
  readonly view: Pick<ClusterView, "nodes" | "slices">;
  readonly flags: Pick<ProxyFlags, "wireguard" | "wireguardPort">;
  readonly mesh: MeshPlan;
  readonly keyProblem: string | undefined;
  readonly isKeyShown: boolean;
  readonly plainAddresses: ReadonlySet<string>;
  readonly silentKeys: ReadonlySet<string>;
}

/** The text is the same for as long as the faults are. */
export function describeTunnel(observed: TunnelObservations): string | undefined {
  const { view, flags, mesh, keyProblem, isKeyShown, plainAddresses, silentKeys } = observed;
  if (keyProblem !== undefined) return `cannot store the key: ${keyProblem}`;
  if (!isKeyShown) return "the other hosts do not have this host's key yet";
  const nodes = view.nodes.list();
  const running = new Set([...nodes.filter(isReady).flatMap(internalIps), ...apiServerIps(view.slices)]);
  const nameOf = (address: string): string =>
    nodes.find((node) => internalIps(node).includes(address))?.metadata?.name ?? address;
  // A host that is down has no handshake either, and is reported elsewhere.
  const silent = mesh.links
    .filter(({ member, peerKey }) => silentKeys.has(peerKey) && running.has(member.address))
    .filter(({ member }) => flags.wireguard || !plainAddresses.has(member.address))
    .map(({ member }) => member.name);
  const clauses = [...mesh.problems];
  if (silent.length > 0)
    clauses.push(`no handshake with ${nameList(silent)}; open ${flags.wireguardPort}/udp on both hosts`);
  if (flags.wireguard && plainAddresses.size > 0) {
    const names = nameList([...plainAddresses].map(nameOf));
    clauses.push(`traffic with ${names} is not encrypted yet; each must run with the new setting, or be removed`);
  }
  return clauses.length === 0 ? undefined : clauses.join("; ");
}
