export { leaderElectionDefaults, runLeaderElection } from "./leader-election.ts";
export type { LeaderElectionOptions } from "./leader-election.ts";
export { releaseLeaseOfExitedProcess } from "./release.ts";
export type { ExitedProcess } from "./release.ts";
