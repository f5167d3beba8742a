// Rebuilds a cluster that has lost its quorum from the most recent survivor.
import { join } from "node:path";
import { openAdminAccess } from "@triarch/cluster-api";
import { salvageMember } from "@triarch/etcd-server";
import { requireDataDirectory } from "@triarch/host-files";
import { OperationError } from "@triarch/reporting";
import type { WithPlatform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor";
import { downloadSnapshot } from "../stores/live-members.ts";
import { deploymentOf } from "../stores/deployment.ts";
import {
  rebuild,
  requireConfirmation,
  requireNoQuorum,
  restoreRemedy,
  type RebuildOptions,
  type Rebuilt,
} from "./rebuild.ts";
import { intactQuorum, surveyMembers, type Survey, type Survivor } from "./survivors.ts";
import { openWorkspace } from "../stores/workspace.ts";

/** What the operator confirms. */
export interface RecoveryPlan {
  readonly survey: Survey;
  readonly best: Survivor;
}

export type RecoveryResult = { readonly kind: "resumed" } | (Rebuilt & RecoveryPlan);

/**
 * Stops this machine's processes, but no containers, and replaces its stores with the best survivor's state.
 *
 * @throws OperationError "quorumIntact" | "damaged" | "notConfirmed", all before anything is changed
 */
export async function recoverCluster(
  dataDir: string,
  options: RebuildOptions<RecoveryPlan>,
  { platform }: WithPlatform,
): Promise<RecoveryResult> {
  const { progress, confirm, signal } = options;
  await using workspace = await openWorkspace(platform, dataDir);
  if (workspace.resumed) return { kind: "resumed" };
  const directory = await requireDataDirectory(dataDir, ["local", "server"], { platform });
  const cached = await openAdminAccess(dataDir, { platform });
  await progress.step("Confirming the loss of quorum", () => requireNoQuorum(cached));
  const survey = await progress.step("Comparing the survivors", () =>
    surveyMembers(directory, cached, workspace.scratch),
  );
  const access = { ...cached, servers: survey.servers };
  const best = chooseSurvivor(survey);
  if (survey.servers.length > cached.servers.length) await requireNoQuorum(access);
  const promptedAtMs = platform.clock.monotonicMs();
  await requireConfirmation(confirm({ survey, best }), signal);
  if (platform.clock.monotonicMs() - promptedAtMs > surveyAgeMsMax) await requireNoQuorum(access);
  await progress.step("Stopping processes", () => new SupervisorClient(directory.paths, { platform }).shutDown());
  await workspace.lockStores();
  const file = join(workspace.scratch, "survivor.db");
  await progress.step<unknown>(`Reading ${best.name}`, () =>
    best.dataDir === undefined
      ? downloadSnapshot(access, best, file, { signal })
      : salvageMember({ dataDir: best.dataDir, scratchDir: workspace.scratch, output: file }, { platform }),
  );
  const target = deploymentOf(directory).target(platform, survey.servers);
  return {
    ...(await rebuild(platform, workspace, target, { operation: "recover", file, directory, progress, signal })),
    survey,
    best,
  };
}

/** A quorum may have returned while the operator considered the plan for longer than this. */
const surveyAgeMsMax = 500;

function chooseSurvivor(survey: Survey): Survivor {
  const [best] = survey.survivors;
  if (best === undefined) {
    const reasons = survey.lost.map(({ name, reason }) => `\n  ${name}: ${reason}`).join("");
    throw new OperationError("damaged", `no member has usable data:${reasons}`, { remedy: restoreRemedy });
  }
  const intact = intactQuorum(survey);
  if (intact === undefined) return best;
  throw new OperationError("quorumIntact", `a quorum is intact (${intact.join(", ")}), so no recovery is needed`, {
    remedy: "start or restart those members; nothing was changed",
  });
}
