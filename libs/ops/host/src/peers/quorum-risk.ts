// Whether the other servers keep their quorum if this one is erased. It needs no credentials, which may be revoked.
import { join } from "node:path";
import type { ClusterInfo } from "@triarch/cluster-api";
import type { DirectoryOf } from "@triarch/host-files";
import type { ServerEndpoint } from "@triarch/plans";
import { readOptionalFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { callServer } from "../join/join-client.ts";

/** @returns a warning with its remedy, or undefined if nothing is at risk */
export async function quorumRisk(
  platform: Platform,
  { spec, paths }: DirectoryOf<"server">,
): Promise<string | undefined> {
  const caPem = await readOptionalFile(join(paths.pki, "ca.crt"), { platform });
  if (caPem === undefined || spec.store === undefined) return undefined;
  return describeQuorumRisk(spec, ({ apiUrl }) =>
    callServer<ClusterInfo>({ apiUrl, caPem }, "info", { platform }).then(
      ({ servers }) => servers,
      () => [],
    ),
  );
}

/** @param votersAt the voters that a server knows; none if it is down or has no quorum */
export async function describeQuorumRisk(
  own: { readonly name: string; readonly servers: readonly ServerEndpoint[] },
  votersAt: (server: ServerEndpoint) => Promise<readonly ServerEndpoint[]>,
): Promise<string | undefined> {
  const isOther = ({ name }: ServerEndpoint): boolean => name !== own.name;
  const responses = new Map<string, readonly ServerEndpoint[]>();
  const query = async (servers: readonly ServerEndpoint[]): Promise<void> => {
    const unasked = servers.filter((server) => isOther(server) && !responses.has(server.apiUrl));
    await Promise.all(unasked.map(async (server) => responses.set(server.apiUrl, await votersAt(server))));
  };
  await query(own.servers);
  // The list of a server that has been stopped may be old.
  const voters = responses.values().find((servers) => servers.length > 0) ?? own.servers;
  const others = voters.filter(isOther);
  if (others.length === 0 || others.length === voters.length) return undefined;
  await query(others);
  const down = others.filter(({ apiUrl }) => responses.get(apiUrl)?.length === 0).map(({ name }) => name);
  if (others.length - down.length > voters.length / 2) return undefined;
  const cause = down.length === 0 ? "" : ` (not serving: ${down.join(", ")})`;
  const remedy = `if the cluster is to continue, run \`triarch member remove ${own.name}\` first, while all servers run`;
  const wayBack = "once it is erased, start the others, or run `triarch recover` if they are no majority";
  return `${own.name} is one of ${voters.length} voters, and the others have no quorum without it${cause}; ${remedy}; ${wayBack}`;
}
