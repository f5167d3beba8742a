export { Bond, type Offer } from "./bond.ts";
export { failoverCondition, isFenced, planCondition, planFlappingTaint, type Outcome } from "./node-condition.ts";
export { formatPermit, parsePermit, guardFolder, permission, permitFiles, type Permit } from "./permit.ts";
export { formatPodChoices, parsePodChoices, type PodChoice, type PodChoices } from "./pod-choices.ts";
export {
  claimKey,
  claimsOf,
  disruptionReason,
  exclusiveClaims,
  hasDefaultToleration,
  isTakenAway,
  mayBecomeFenced,
  mobilityOf,
  type Mobility,
} from "./pod-mobility.ts";
export { judgeTestimony, type Testimony } from "./proof.ts";
export {
  guardLabel,
  guardRecordOf,
  withGuardRecord,
  type Commitment,
  type GuardRecord,
  type Verdict,
} from "./guard-record.ts";
export { planRoster, rosterOf, withRoster, type Roster, type Witness } from "./roster.ts";
export { guardTiming, leaseMsOf } from "./timing.ts";
