export { checkObjects } from "./check/check-objects.ts";
export { isChecked, checkedNamespace } from "./check/checked-resources.ts";
export { type Finding, isObstacle, type ObjectVerdict, type Verdict, verdictsOf } from "./check/findings.ts";
export { Inventory } from "./check/inventory.ts";
export { consequenceOf, type Unseen } from "./check/unseen.ts";
export { clusterOutcomes, k3sFlagsOfNodes, kubeadmConfigMaps } from "./configuration/cluster-sources.ts";
export {
  effectiveK3sFlags,
  InvalidConfigurationError,
  k3sFlagsOfFiles,
  type K3sFlags,
} from "./configuration/k3s-config.ts";
export { k3sFlagsReference } from "./configuration/k3s-reference.ts";
export { k3sOutcomes } from "./configuration/k3s-flags.ts";
export { kubeadmOutcomes } from "./configuration/kubeadm.ts";
export { oldBehavioursReference } from "./configuration/old-behaviour.ts";
export {
  noEquivalent,
  note,
  type Outcome,
  set,
  type SettingOutcome,
  settingsOf,
  unenforceable,
} from "./configuration/outcomes.ts";
export { keptRestrictions, type OperatorChoices } from "./configuration/restrictions.ts";
export { unscheduledPod } from "./move/adaptations.ts";
export { describeMove } from "./move/describe-move.ts";
export { type MoveChange, planMove } from "./move/plan-move.ts";
export { labelOf, type SourceObject, sourceObject } from "./source-object.ts";
