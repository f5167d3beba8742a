// Replaces the cluster's CAs under load. The change is real, so it leaves out the CA that users' kubeconfigs depend on.
import type { ClusterConnection } from "@triarch/cluster-api";
import { listKubeconfigs, rotateKeys } from "@triarch/admin";
import { authorityNames } from "@triarch/plans";
import type { Progress } from "@triarch/reporting";
import { mayCrossSign } from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";
import type { Scenario } from "./scenario.ts";

const phaseTimeoutMs = 60_000;

export const caRotation: Scenario = {
  name: "ca-rotation",
  description: "replace the CAs for good; not part of `all`",
  needs: [],
  seamless: true,
  onlyByName: true,
  run: (drill) => drill.rotateAuthorities(),
};

export async function rotateAuthorities({
  access,
  progress,
  signal,
}: {
  readonly access: ClusterConnection;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}): Promise<void> {
  const reason = await reasonToKeepCa(access);
  if (reason !== undefined) progress.note(`the CA of the API is kept, because ${reason}`);
  const keys = authorityNames.filter((name) => name !== "ca" || reason === undefined);
  // The drill shows this as one step.
  const quiet: Progress = {
    step: (_title, work) => work({ detail: () => undefined }),
    note: (text) => progress.note(text),
  };
  await rotateKeys(
    access.target,
    { keys },
    { wait: true, timeoutMs: phaseTimeoutMs, progress: quiet, signal, afterPhase: access.renewEtcdTls },
    { platform: systemPlatform },
  );
}

async function reasonToKeepCa(access: ClusterConnection): Promise<string | undefined> {
  if (access.directory === undefined) return "this drill uses a kubeconfig from it";
  const issued = (await listKubeconfigs(access)).filter(
    ({ server, state }) => server === undefined && state === "valid",
  );
  if (issued.length > 0) return `${issued.length} kubeconfigs depend on it`;
  return (await mayCrossSign((await access.adminTls()).caPem)) ? undefined : "it may not certify a successor";
}
