// `triarch config`: reads the shared settings, changes them, and follows the servers' rollout.
import type { ClusterConnection } from "@triarch/cluster-api";
import {
  differingSettings,
  turnMsMax,
  type RolloutStatus,
  type SettingName,
  type SharedSettings,
} from "@triarch/plans";
import { hasFailed, OperationError, type Progress } from "@triarch/reporting";
import { isRollingOut } from "../cluster/objects.ts";
import { propose, validateProposal, type SettingChanges } from "./proposal.ts";
import { changedMeanwhile, SettingsObject, type SettingsState } from "./settings-object.ts";
import { deploymentOf } from "../deployment/deployment.ts";

export interface ChangeOptions {
  /** False returns as soon as the change is stored. */
  readonly wait: boolean;
  readonly progress: Progress;
  readonly signal?: AbortSignal | undefined;
}

export interface SettingsChange {
  readonly changed: readonly SettingName[];
  readonly settings: SharedSettings;
}

/** Longer than one server's turn, after which the leader rolls back. */
const stepMsMax = turnMsMax + 60_000;

/** The requested settings. After a change that failed, those that the servers run with. */
export async function readSharedSettings(cluster: ClusterConnection, signal?: AbortSignal): Promise<SharedSettings> {
  await using cleanup = new AsyncDisposableStack();
  const { object } = await openSettings(cluster, cleanup, signal);
  return settingsOfState(await object.read());
}

/** @throws OperationError "usage" before anything has changed; "rejected" after the previous settings are back */
export async function changeSettings(
  cluster: ClusterConnection,
  changes: SettingChanges,
  { wait, progress, signal }: ChangeOptions,
): Promise<SettingsChange> {
  await using cleanup = new AsyncDisposableStack();
  const { object, silent } = await openSettings(cluster, cleanup, signal);
  const before = await object.read();
  const proposal = await propose(cluster.platform, settingsOfState(before), changes);
  await validateProposal(cluster, proposal, before.rollout);
  for (const content of proposal.files.values()) await deploymentOf(cluster).uploadSharedFile(content);
  const { settings } = proposal;
  const generation = await object.write(before, settings);
  const change = { changed: differingSettings(settingsOfState(before), settings), settings };
  if (silent.length > 0) progress.note(`no server changes until ${silent.join(", ")} is back or removed`);
  if (!wait) return change;
  const outcome = await followRollout(object, { generation, spec: settings }, progress).catch((cause: unknown) => {
    if (!hasFailed(cause, "interrupted")) throw cause;
    throw new OperationError("interrupted", "interrupted", {
      remedy: "the servers continue the change; see `triarch status`",
      cause,
    });
  });
  if (outcome.rollout.phase === "Complete") return change;
  const restored = await object.write(outcome, outcome.rollout.settled);
  // The next command then finds the cluster settled. With a server down, that is for `status` to report.
  await object.until(async (state) => state.rollout.observedGeneration >= restored || undefined, stepMsMax);
  const verb = outcome.rollout.phase === "Rejected" ? "rejected" : "rolled back";
  throw new OperationError("rejected", `the change was ${verb}: ${outcome.rollout.message}`, {
    remedy: "the previous settings are in effect; that server's logs have the details",
  });
}

async function openSettings(
  cluster: ClusterConnection,
  cleanup: AsyncDisposableStack,
  signal: AbortSignal | undefined,
) {
  const reports = await deploymentOf(cluster).readReports();
  const silent = cluster.servers
    .map(({ name }) => name)
    .filter((name) => !reports.some((report) => report.name === name));
  if (reports.length === 0)
    throw new OperationError("notRunning", "no server's supervisor responds", { remedy: "see `triarch status`" });
  const client = cleanup.adopt(await cluster.connect("triarch-config", 5_000), (opened) => opened.close());
  return { object: new SettingsObject(cluster.platform, client, signal), silent };
}

function settingsOfState({ generation, spec, rollout }: SettingsState): SharedSettings {
  const wasAbandoned =
    rollout.observedGeneration === generation && !["Complete", "Progressing"].includes(rollout.phase);
  return wasAbandoned ? rollout.settled : spec;
}

/** Reports each server's turn as a step. @returns the state in which the rollout has ended */
async function followRollout(
  object: SettingsObject,
  { generation, spec }: Pick<SettingsState, "generation" | "spec">,
  progress: Progress,
): Promise<SettingsState> {
  const next = (isReached: (rollout: RolloutStatus) => boolean): Promise<SettingsState> =>
    object.until(async (state) => {
      // A request for an operation or a backup policy raises the generation too.
      if (differingSettings(state.spec, spec).length > 0) throw changedMeanwhile();
      return state.rollout.observedGeneration >= generation && isReached(state.rollout) ? state : undefined;
    }, stepMsMax);
  for (;;) {
    const state = await next((rollout) => rollout.turn !== undefined || !isRollingOut(rollout));
    const { turn, phase } = state.rollout;
    if (!isRollingOut(state.rollout)) return state;
    let turnFailure: OperationError | undefined;
    await progress
      .step(`${phase === "Progressing" ? "Updating" : "Reverting"} ${turn}`, async () => {
        const { rollout } = await next((current) => current.turn !== turn || current.phase !== phase);
        if (phase !== "Progressing" || rollout.phase === "Progressing" || rollout.phase === "Complete") return;
        turnFailure = new OperationError("rejected", rollout.message);
        throw turnFailure;
      })
      .catch((error: unknown) => {
        if (error !== turnFailure) throw error; // A failed turn is shown as such, and the rollback follows.
      });
  }
}
