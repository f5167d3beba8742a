export {
  discardEnrolledKeys,
  newEnrolledKeys,
  readEnrolledKeys,
  writeEnrolledKeys,
  type EnrolledKeys,
} from "./enrolled-keys.ts";
export { requireFreeIdentity, type HostIdentity } from "./host-identity.ts";
export { hashSecret, HostRegistry, recordOf, recordSecret, type Versioned } from "./host-registry.ts";
export { findLivingServer } from "./original-cluster.ts";
export {
  formatJoinToken,
  joinGroup,
  parseJoinToken,
  protocolVersion,
  supervisorUrl,
  tokenHostKey,
  type ClusterInfo,
  type HostCredentials,
  type JoinRequest,
  type JoinResponse,
  type JoinToken,
  type SignResponse,
} from "./protocol.ts";
export { Reservations } from "./reservations.ts";
