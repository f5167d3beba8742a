export type { ClusterState, Owner } from "./cluster-state.ts";
export { configMapsOf } from "./dependencies.ts";
export { forecast } from "./forecast.ts";
export { HindsightCheck } from "./hindsight.ts";
export {
  claimText,
  driversText,
  filesText,
  idText,
  isLasting,
  lossTitle,
  outcomeText,
  summaryLine,
  watchdogText,
} from "./report.ts";
export type { ClaimForecast, Forecast, LossForecast, WorkloadForecast } from "./report.ts";
export { moveAllowanceMs, workloadOf } from "./workloads.ts";
