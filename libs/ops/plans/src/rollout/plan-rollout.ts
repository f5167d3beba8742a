// Orders a change of the shared settings across the servers. The server whose member leads runs it, and the Cluster
// object's resourceVersion keeps two of them apart.
//
//   Complete ──spec changes──► Progressing ──all servers are ready──► Complete
//                  │                └──one fails or stays away──► RollingBack ──► RolledBack
//                  └──it is invalid──► Rejected
import { trialMsMax } from "../host/plan-settings.ts";
import type { DesiredHost } from "../model/desired.ts";
import type { SettingsTarget } from "../model/observed.ts";
import type { HostReport } from "../model/report.ts";
import { governedSettings, sameSettings, type SharedSettings } from "../settings/shared-settings.ts";

export interface RolloutStatus {
  /** The store in which this status was written. After a restore it is another one. */
  readonly storeId: string;
  readonly observedGeneration: number;
  readonly phase: "Complete" | "Progressing" | "RollingBack" | "RolledBack" | "Rejected";
  /** What servers apply when it is their turn. */
  readonly target: SharedSettings;
  /** The last settings that all servers ran with. Agents apply these. */
  readonly settled: SharedSettings;
  /** What was rolled back. A change of another part of the object does not try it again. */
  readonly abandoned?: SharedSettings | undefined;
  /** The one server that may restart. */
  readonly turn?: string | undefined;
  readonly message: string;
}

export interface RolloutView {
  readonly spec: SharedSettings;
  readonly generation: number;
  /** Why `spec` is invalid. */
  readonly problem: string | undefined;
  readonly status: RolloutStatus | undefined;
  readonly storeId: string;
  /** The leader's own report. */
  readonly own: ServerProgress;
  /** Every voter. One that does not respond has no report. */
  readonly voters: readonly { readonly name: string; readonly report: ServerProgress | undefined }[];
  /** For how long this server has seen the current turn. */
  readonly turnAgeMs: number;
}

export type ServerProgress = Pick<HostReport, "name" | "state" | "settings">;

/** What to write to the Cluster object; at most one of the two. */
export interface RolloutPlan {
  readonly spec?: SharedSettings;
  readonly status?: RolloutStatus;
}

/** Longer than a trial, so that a server that can go back by itself does. */
export const turnMsMax = trialMsMax + 60_000;

export function planRollout(view: RolloutView): RolloutPlan {
  const { status } = view;
  if (status?.storeId !== view.storeId) return planReset(view);
  if (status.turn !== undefined) return planTurn(view, status);
  if (view.generation !== status.observedGeneration && status.phase !== "RollingBack")
    return { status: accept(view, status) };
  return planNextTurn(view, status);
}

/** A new cluster takes the settings that it runs with. So does a restored one, whose snapshot has older keys. */
function planReset({ spec, generation, storeId, own }: RolloutView): RolloutPlan {
  const current = governedSettings(own.settings.inEffect, own.settings.shared ?? {});
  if (!sameSettings(spec, current)) return { spec: current };
  return {
    status: { storeId, observedGeneration: generation, phase: "Complete", target: spec, settled: spec, message: "" },
  };
}

function accept({ spec, generation, problem }: RolloutView, status: RolloutStatus): RolloutStatus {
  if (status.abandoned !== undefined && sameSettings(spec, status.abandoned))
    return { ...status, observedGeneration: generation };
  // A request for an operation changes the generation too.
  if (status.phase === "Complete" && sameSettings(spec, status.target))
    return { ...status, observedGeneration: generation };
  const seen = { ...status, observedGeneration: generation, abandoned: undefined };
  if (problem === undefined) return { ...seen, phase: "Progressing", target: spec, message: "" };
  return { ...seen, phase: "Rejected", target: status.settled, message: problem };
}

function planTurn(view: RolloutView, status: RolloutStatus): RolloutPlan {
  const voter = view.voters.find(({ name }) => name === status.turn);
  const ended = { ...status, turn: undefined };
  if (voter === undefined || hasApplied(voter.report, status.target)) return { status: ended };
  const reason = failureOf(voter.report, status) ?? (view.turnAgeMs > turnMsMax ? "it did not come back" : undefined);
  if (reason === undefined) return {};
  if (status.phase !== "Progressing") return { status: ended };
  return {
    status: {
      ...ended,
      phase: "RollingBack",
      target: status.settled,
      abandoned: status.target,
      message: `${voter.name} failed: ${reason}`,
    },
  };
}

function planNextTurn(view: RolloutView, status: RolloutStatus): RolloutPlan {
  const changed = (change: Partial<RolloutStatus>): RolloutPlan => {
    const next = { ...status, ...change };
    return JSON.stringify(next) === JSON.stringify(status) ? {} : { status: next };
  };
  const isProgressing = status.phase === "Progressing";
  const unready = view.voters.filter(({ report }) => report?.state.kind !== "ready" || report.settings.isOnTrial);
  if (unready.length > 0) {
    const message = `waiting for ${unready.map(({ name }) => name).join(", ")} to be ready`;
    return isProgressing ? changed({ message }) : {};
  }
  const pending = view.voters.filter(({ report }) => !hasApplied(report, status.target));
  const failed = pending.find(({ report }) => failureOf(report, status) !== undefined);
  if (failed !== undefined && isProgressing) return planTurn(view, { ...status, turn: failed.name });
  // The leader is last, so that leadership moves once.
  const candidates = pending.filter(({ report }) => failureOf(report, status) === undefined);
  const next = candidates.find(({ name }) => name !== view.own.name) ?? candidates[0];
  if (next !== undefined)
    return changed({ turn: next.name, ...(isProgressing ? { message: `updating ${next.name}` } : {}) });
  if (isProgressing) return changed({ phase: "Complete", settled: status.target, message: "" });
  if (status.phase === "RollingBack") return changed({ phase: "RolledBack" });
  return pending.length === 0 ? planAdoption(view, status) : {};
}

/** Restarting every server with the same new flag changes the cluster's setting, as it did before there was an object. */
function planAdoption({ own, voters, spec }: RolloutView, { target }: RolloutStatus): RolloutPlan {
  const inEffect = governedSettings(own.settings.inEffect, target);
  const isUnanimous = voters.every(({ report }) =>
    sameSettings(governedSettings(report?.settings.inEffect ?? {}, target), inEffect),
  );
  return isUnanimous && !sameSettings(inEffect, target) && !sameSettings(inEffect, spec) ? { spec: inEffect } : {};
}

function hasApplied(report: ServerProgress | undefined, target: SharedSettings): boolean {
  if (report?.settings.shared === undefined || report.settings.isOnTrial) return false;
  return report.state.kind === "ready" && sameSettings(report.settings.shared, target);
}

function failureOf(
  report: ServerProgress | undefined,
  { observedGeneration, target }: RolloutStatus,
): string | undefined {
  const failure = report?.settings.failure;
  return failure?.generation === observedGeneration && sameSettings(failure.values, target)
    ? failure.reason
    : undefined;
}

/** What the status means for one host. */
export function settingsTargetOf(
  status: RolloutStatus,
  { name, role }: Pick<DesiredHost, "name" | "role">,
): SettingsTarget {
  const generation = status.observedGeneration;
  if (role === "agent") return { values: status.settled, generation, mayApply: true };
  return { values: status.target, generation, mayApply: status.turn === name };
}
