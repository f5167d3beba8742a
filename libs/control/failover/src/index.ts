export { Bond, type Offer } from "./bond.ts";
export {
  isFailoverBlocked,
  failoverCondition,
  isDeclaredOff,
  isFenced,
  listedNames,
  outOfServiceKey,
  planCondition,
  planFlappingTaint,
  type Outcome,
} from "./node-condition.ts";
export {
  formatPermit,
  parsePermit,
  guardFolder,
  permission,
  permitFiles,
  withoutDeferrals,
  type Permit,
} from "./permit.ts";
export { formatPodChoices, parseLocalPods, parsePodChoices, type PodChoice, type PodChoices } from "./pod-choices.ts";
export {
  claimKey,
  claimsOf,
  disruptionReason,
  exclusiveClaims,
  fenceAnnotation,
  hasDefaultToleration,
  hasSingleWriter,
  isFencedInPlace,
  isOnMachine,
  isTakenAway,
  mayBecomeFenced,
  mayRunTwice,
  mobilityOf,
  type Mobility,
} from "./pod-mobility.ts";
export { challengeCondition, conditionOf, hasStarted, isCleared } from "./gate-conditions.ts";
export { judgeTestimony } from "./proof.ts";
export {
  guardLabel,
  guardRecordOf,
  withGuardRecord,
  type Commitment,
  type GuardRecord,
  type Verdict,
} from "./guard-record.ts";
export { planRoster, rosterOf, withRoster, type Roster, type Witness } from "./roster.ts";
export { expiryMsOf, planVerdict, type VerdictPlan } from "./verdict.ts";
export { durablePartOf, formatGuardMemory, parseGuardMemory, type GuardMemory } from "./guard/guard-memory.ts";
export { GuardProtocol, type Duty, type MachineFacts } from "./guard/guard-protocol.ts";
export { deferralOf, type Call, type GuardRequest, type GuardResponse } from "./guard/messages.ts";
export { guardTimeouts, guardTiming, isMinority, leaseMsOf } from "./timing.ts";
export {
  anyMachineOf,
  holderAnnotation,
  holderKeyFile,
  holderLabel,
  holderLease,
  holderLeaseKey,
  holderRecordOf,
  mayRunWith,
  isEmpty,
  isOfNode,
  podKeyOf,
  type HeldPod,
  type HolderRecord,
  type PodName,
} from "./holders/record.ts";
export {
  allowsOnePod,
  describeRival,
  heldPodOf,
  holderReportPath,
  isSupersededBy,
  mayNeedHolder,
  mayShare,
  reportedPodsMax,
  rivalsOf,
  type HolderReport,
  type HolderResponse,
  type Rival,
} from "./holders/report.ts";
export { recordsAfterRestore, type Holders } from "./holders/after-restore.ts";
