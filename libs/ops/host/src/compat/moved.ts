// Names that were released from this package, and now live in another.
export { needsEviction } from "@triarch/access";
export {
  countSecretsByKey,
  nextDrillWindow,
  type MachineRequest,
  type WorkerProvider,
} from "@triarch/cluster-controllers";
export {
  formatJoinToken,
  joinGroup,
  parseJoinToken,
  recordOf,
  recordSecret,
  requireFreeIdentity,
  type ClusterInfo,
  type SignResponse,
} from "@triarch/enrollment";
export {
  clusterName,
  hostStatusOf,
  objectsGroup,
  withRecord,
  type ClusterObject,
  type DrillObject,
  type DrillRecord,
  type DrillSchedule,
  type HostStatus,
} from "@triarch/objects";
