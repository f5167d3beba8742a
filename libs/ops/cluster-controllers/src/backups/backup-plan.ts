// Keeps `spec.backup` of the Cluster object and the policy that the masters follow equal. Pure.
//
// An edit of the spec becomes a proposal, which every server checks. Any other difference, such as a restore, a deleted
// field or `triarch snapshot schedule`, is resolved by writing the policy in effect to the spec.
import { isDeepStrictEqual } from "node:util";
import {
  policyOfSpec,
  specOfPolicy,
  type BackupPolicy,
  type BackupRecords,
  type BackupSpec,
  type Proposal,
} from "@triarch/archive";
import type { BackupStatus } from "@triarch/objects";
import { messageOf } from "@triarch/operation";

export interface BackupView {
  readonly spec: BackupSpec | undefined;
  /** The spec is a copy of a policy that was in effect, and not an edit. */
  readonly isMirror?: boolean;
  readonly generation?: number | undefined;
  readonly status: BackupStatus | undefined;
  readonly records: BackupRecords;
  readonly storeId: string;
  readonly defaultDirectory: string;
  /** For a proposal, if one is needed. */
  readonly newId: string;
}

export type BackupPlan =
  | { readonly kind: "mirror"; readonly spec: BackupSpec | undefined }
  | { readonly kind: "report"; readonly status: BackupStatus; readonly proposal?: Proposal };

export function planBackup(view: BackupView): BackupPlan {
  const { spec, status, records, storeId, newId } = view;
  const { policyRevision, proposal } = records;
  const effective = policyRevision === 0 ? undefined : specOfPolicy(records.policy);
  const report = (phase: BackupStatus["phase"], message = "", proposalId?: string) => {
    const seen = { storeId, observedSpec: spec ?? {}, observedGeneration: view.generation, policyRevision, proposalId };
    return { kind: "report", status: { phase, message, ...seen, ...healthOf(records) } } as const;
  };
  const notes = proposal?.notes?.join("; ");
  if (isDeepStrictEqual(spec, effective)) return report("Accepted", notes);
  if (spec === undefined || view.isMirror === true) return { kind: "mirror", spec: effective };
  const wanted = wantedPolicy(spec, view);
  if (typeof wanted === "object" && isDeepStrictEqual(specOfPolicy(wanted), effective))
    return report("Accepted", notes);
  if (status !== undefined && status.storeId !== storeId) return { kind: "mirror", spec: effective };
  if (status === undefined || !isDeepStrictEqual(spec, status.observedSpec)) {
    if (typeof wanted === "string") return report("Rejected", wanted);
    return { ...report("Checking", "", newId), proposal: { id: newId, policy: wanted, basedOn: policyRevision } };
  }
  if (status.phase === "Accepted" || status.policyRevision !== policyRevision)
    return { kind: "mirror", spec: effective };
  if (status.phase === "Rejected") return report("Rejected", status.message);
  if (proposal === undefined || proposal.id !== status.proposalId)
    return report("Rejected", "another change replaced it");
  return proposal.outcome === "rejected" ? report("Rejected", proposal.reason) : report("Checking", "", proposal.id);
}

/** @returns the policy, or why the spec is invalid */
function wantedPolicy(spec: BackupSpec, { records, defaultDirectory }: BackupView): BackupPolicy | string {
  const { recipients = [], keyFile } = records.policy ?? {};
  if ((recipients.length > 0 || keyFile !== undefined) && (spec.recipients ?? spec.keyFile) === undefined)
    return "it would turn encryption off; if that is intended, set recipients to an empty list";
  try {
    return policyOfSpec(spec, defaultDirectory);
  } catch (error) {
    return messageOf(error);
  }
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
