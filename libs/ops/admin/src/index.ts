export { removeServer } from "./members/server-members.ts";
export { collectStatus, type ClusterStatus } from "./status/collect.ts";
export { memberProblems } from "./status/members.ts";
export { readSchedule, snapshotLine } from "./status/snapshots.ts";
