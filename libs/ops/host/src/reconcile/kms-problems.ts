import { callApi, type Topology } from "@triarch/data-dir";
import { setting } from "@triarch/host-plan";

/** What a master's API server reports of its KMS plugins. Nothing if it does not respond. */
export async function kmsProblems(topology: Topology, master: string): Promise<readonly string[]> {
  const attempt = topology.masters.findIndex(({ name }) => name === master);
  if (attempt < 0 || setting(topology.settings, "encryption-provider-config") === "") return [];
  type Report = { readonly plugins?: readonly { readonly problem?: string }[] };
  const report = await callApi<Report>(topology, "/debug/kms", { attempt, timeoutMs: 1_000 }).catch(() => undefined);
  return (report?.plugins ?? []).flatMap(({ problem }) =>
    problem === undefined ? [] : `${problem}; start the plugin, or restore its access to the key`,
  );
}
