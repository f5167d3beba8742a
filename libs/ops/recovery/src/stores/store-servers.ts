// A host's list of servers is a cache, which lags behind a join or a removal. The store's own membership decides.
import type { StoreMember } from "@triarch/etcd-server";
import { addressOf, hostPort, type ServerEndpoint } from "@triarch/plans";

/** A member publishes its name at its first start; until then, only its peer URL identifies it. */
export function isServerOf(server: ServerEndpoint, { name, peerUrls }: StoreMember): boolean {
  return name === "" ? peerUrls.includes(server.peerUrl) : name === server.name;
}

/** Adds the members that `cached` lacks. Ports that a member has not published are assumed to be the first server's. */
export function withStoreMembers(
  cached: readonly ServerEndpoint[],
  members: readonly StoreMember[],
): readonly ServerEndpoint[] {
  const [model] = cached;
  if (model === undefined) return cached;
  const missing = members.filter((member) => !cached.some((server) => isServerOf(server, member)));
  const added = missing.map(({ id, name, peerUrls: [peerUrl = model.peerUrl], clientUrls: [etcdUrl] }) => {
    const withPortOf = (url: string): string => `https://${hostPort(addressOf(peerUrl), new URL(url).port || 443)}`;
    return {
      name: name || id.toString(16),
      id: id.toString(16),
      apiUrl: withPortOf(model.apiUrl),
      etcdUrl: etcdUrl ?? withPortOf(model.etcdUrl),
      peerUrl,
    };
  });
  return [...cached, ...added];
}
