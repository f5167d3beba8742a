export { changeSettings, readSharedSettings } from "./config/change-settings.ts";
export { sharedSettingName, type SettingChanges } from "./config/proposal.ts";
export { removeServer } from "./members/server-members.ts";
export { statusReader, type ClusterStatus } from "./status/collect.ts";
export { memberProblems } from "./status/members.ts";
export { readSchedule, snapshotLine } from "./status/snapshots.ts";
