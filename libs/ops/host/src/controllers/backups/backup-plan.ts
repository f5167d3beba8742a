// Derives the policy that the servers follow from `spec.backup` of the Cluster object. Pure.
//
// An edit becomes a proposal, which every server checks. Where the spec is behind without an edit (after a restore, a
// deleted field or a proposal that was stored directly), it is reset to the policy in effect.
import { isDeepStrictEqual } from "node:util";
import {
  policyOfSpec,
  specOfPolicy,
  volumeBackupsOf,
  withVolumeAgreement,
  type BackupPolicy,
  type BackupRecords,
  type BackupSpec,
  type Proposal,
} from "@triarch/backups";
import type { BackupRequest, BackupStatus } from "@triarch/cluster-api";
import { messageOf } from "@triarch/reporting";

export interface BackupView {
  readonly spec: BackupSpec | undefined;
  /** The spec is a copy of a policy that was in effect, and not an edit. */
  readonly isMirror?: boolean;
  readonly request?: BackupRequest | undefined;
  readonly generation?: number | undefined;
  readonly status: BackupStatus | undefined;
  readonly records: BackupRecords;
  readonly storeId: string;
  readonly defaultDirectory: string;
  /** False in a local cluster. */
  readonly isServer?: boolean | undefined;
  /** For a proposal, if one is needed. */
  readonly newId: string;
}

export type BackupPlan =
  | { readonly kind: "mirror"; readonly spec: BackupSpec | undefined }
  | { readonly kind: "report"; readonly status: BackupStatus; readonly proposal?: Proposal };

/** How the spec relates to the policy in effect. */
type SpecState =
  | { readonly kind: "inEffect" }
  /** The policy has changed in another way, so the spec follows it. */
  | { readonly kind: "outdated" }
  | { readonly kind: "edited"; readonly proposal: Proposal }
  | { readonly kind: "underReview"; readonly proposalId: string }
  | { readonly kind: "rejected"; readonly reason: string | undefined };

export function planBackup(view: BackupView): BackupPlan {
  const { spec, records, storeId, request } = view;
  const { policyRevision, proposal } = records;
  const report = (phase: BackupStatus["phase"], message = "", proposalId?: string) => {
    const seen = { storeId, observedSpec: spec ?? {}, observedGeneration: view.generation, policyRevision, proposalId };
    const requestId = request?.id ?? "";
    const status = { phase, message, ...seen, requestId, ...healthOf(records), ...volumesOf(view) };
    return { kind: "report", status } as const;
  };
  const state = stateOf(view);
  switch (state.kind) {
    case "inEffect":
      return report("Accepted", proposal?.notes?.join("; "));
    case "outdated":
      return { kind: "mirror", spec: effectiveSpec(records) };
    case "edited":
      return { ...report("Checking", "", state.proposal.id), proposal: state.proposal };
    case "underReview":
      return report("Checking", "", state.proposalId);
    case "rejected":
      return report("Rejected", state.reason);
  }
}

function effectiveSpec({ policy, policyRevision }: BackupRecords): BackupSpec | undefined {
  return policyRevision === 0 ? undefined : specOfPolicy(policy);
}

function stateOf(view: BackupView): SpecState {
  const { spec, status, request, records, storeId, newId } = view;
  if (request?.storeId === storeId && request.id !== status?.requestId && spec !== undefined)
    return stateOfRequest(request, wantedPolicy(spec, view, request), records);
  const effective = effectiveSpec(records);
  if (isDeepStrictEqual(spec, effective)) return { kind: "inEffect" };
  if (spec === undefined || view.isMirror === true) return { kind: "outdated" };
  const wanted = wantedPolicy(spec, view);
  if (typeof wanted === "object" && isDeepStrictEqual(specOfPolicy(wanted), effective)) return { kind: "inEffect" };
  const isRestored = status !== undefined && status.storeId !== storeId;
  if (isRestored) return { kind: "outdated" };
  if (status !== undefined && isDeepStrictEqual(spec, status.observedSpec)) return stateOfSeenEdit(status, records);
  if (typeof wanted === "string") return { kind: "rejected", reason: wanted };
  return { kind: "edited", proposal: { id: newId, policy: wanted, basedOn: records.policyRevision } };
}

/** The proposal has the request's id, so a leader that follows one that has made it does not make it again. */
function stateOfRequest(request: BackupRequest, wanted: BackupPolicy | string, records: BackupRecords): SpecState {
  const { id, basedOn, namesDirectory } = request;
  if (records.proposal?.id === id) return { kind: "underReview", proposalId: id };
  if (typeof wanted === "string") return { kind: "rejected", reason: wanted };
  return { kind: "edited", proposal: { id, policy: wanted, basedOn, namesDirectory } };
}

function stateOfSeenEdit(status: BackupStatus, { policyRevision, proposal }: BackupRecords): SpecState {
  if (status.phase === "Accepted" || status.policyRevision !== policyRevision) return { kind: "outdated" };
  if (status.phase === "Rejected") return { kind: "rejected", reason: status.message };
  if (proposal === undefined || proposal.id !== status.proposalId)
    return { kind: "rejected", reason: "another change replaced it" };
  return proposal.outcome === "rejected"
    ? { kind: "rejected", reason: proposal.reason }
    : { kind: "underReview", proposalId: proposal.id };
}

/** @returns the policy, or why the spec is invalid */
function wantedPolicy(
  spec: BackupSpec,
  { records, defaultDirectory }: BackupView,
  request?: BackupRequest,
): BackupPolicy | string {
  const { recipients = [], keyFile } = records.policy ?? {};
  const dropsKeys = (recipients.length > 0 || keyFile !== undefined) && (spec.recipients ?? spec.keyFile) === undefined;
  if (dropsKeys && request?.isPlain !== true)
    return "it would turn encryption off; if that is intended, set recipients to an empty list";
  try {
    return withVolumeAgreement(policyOfSpec(spec, defaultDirectory), records.policy);
  } catch (error) {
    return messageOf(error);
  }
}

function volumesOf({ records, isServer, defaultDirectory: ownDirectory }: BackupView): Partial<BackupStatus> {
  const isAwaited = records.volumeKey !== undefined && records.volumeKey.name === undefined;
  return { volumes: volumeBackupsOf(records, { isServer, ownDirectory }), ...(isAwaited && { awaitsVolumeKey: true }) };
}

function healthOf({ last, destinations, gap, drill }: BackupRecords): Partial<BackupStatus> {
  const time = (ms: number): string => new Date(ms).toISOString();
  const fromMs = destinations.find(({ restorableFromMs }) => restorableFromMs !== undefined)?.restorableFromMs;
  const [restorableFrom, lastSnapshot] = [fromMs ?? last?.goodAtMs, last?.goodAtMs].map((ms) => ms && time(ms));
  return {
    restorableFrom: restorableFrom || undefined,
    lastSnapshot: lastSnapshot || undefined,
    lastGap: gap && { from: time(gap.fromMs), until: time(gap.untilMs) },
    lastDrill: drill && { time: time(drill.atMs), passed: drill.passed, detail: drill.detail },
    error: last?.error ?? destinations.find(({ error }) => error !== undefined)?.error,
  };
}
