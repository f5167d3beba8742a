import { serverClient } from "@triarch/cluster-api";
import { utf8Text } from "@triarch/base";
import type { Topology } from "@triarch/host-files";
import { typedSettings } from "@triarch/plans";
import type { Platform } from "@triarch/platform";

/** What a server's API server reports of its KMS plugins. Nothing if it does not respond. */
export async function kmsProblems(
  platform: Platform,
  topology: Topology,
  apiServer: string,
): Promise<readonly string[]> {
  const server = topology.servers.findIndex(({ name }) => name === apiServer);
  if (server < 0 || typedSettings(topology.settings).encryptionProviderConfig === undefined) return [];
  type Report = { readonly plugins?: readonly { readonly problem?: string }[] };
  const report = await serverClient(platform, topology, { server, timeoutMs: 1_000 })
    .raw({ method: "GET", path: "/debug/kms" })
    .then(({ body }) => JSON.parse(utf8Text(body)) as Report)
    .catch(() => undefined);
  return (report?.plugins ?? []).flatMap(({ problem }) =>
    problem === undefined ? [] : `${problem}; start the plugin, or restore its access to the key`,
  );
}
