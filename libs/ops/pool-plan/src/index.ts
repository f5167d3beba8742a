export type { ClusterView } from "./cluster-view.ts";
export { releaseRemedy } from "./kept-machines.ts";
export { localClaims, volumeNode } from "./local-claims.ts";
export * from "./node-pool.ts";
export type { CallState, NodeFacts, PoolObservation } from "./observation.ts";
export { planPool, type PoolPlan } from "./plan-pool.ts";
export { idleMachines } from "./scale-down.ts";
export { isUnschedulable, machinesWanted, templateOf } from "./scale-up.ts";
