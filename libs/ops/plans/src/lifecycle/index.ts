export { ConditionTimers } from "./condition-timers.ts";
export { discardObstacle } from "./discard.ts";
export { serverFacts, type HostFacts, type ServerFacts } from "./hosts.ts";
export { healingConditions, planHealing, type HealingAction, type HealingView } from "./plan-healing.ts";
export {
  isAdmitted,
  parseMaintenanceRequest,
  planMaintenance,
  successorOf,
  type HostMaintenance,
} from "./plan-maintenance.ts";
export {
  parseUpgradeRequest,
  planUpgrade,
  upgradeCondition,
  type UpgradeProgress,
  type UpgradeRequest,
} from "./plan-upgrade.ts";
export { excusedHosts, hostsInMaintenance, lifecycleProgress, ordersOf, type LifecycleProgress } from "./progress.ts";
export { reviewUpgrade, type UpgradeReview } from "./review-upgrade.ts";
export { compareVersions, isVersion, skewProblem } from "./versions.ts";
export { zoneWithMajority } from "./zones.ts";
