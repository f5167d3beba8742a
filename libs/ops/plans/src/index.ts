export { guardOutlives, type SupervisorEnding } from "./host/plan-guard.ts";
export { planHost } from "./host/plan-host.ts";
export { expectedStoreId, ownQuorum } from "./host/plan-incarnation.ts";
export { otherCasObstacle } from "./host/plan-return.ts";
export { mayRunServer, storeOwner } from "./host/plan-membership.ts";
export * from "./lifecycle/index.ts";
export {
  type ActiveMembership,
  type DesiredHost,
  type HostAddress,
  type HostChange,
  type HostSettings,
  type JoiningMembership,
  type Membership,
  type QuorumMember,
} from "./model/desired.ts";
export { addressOf, failuresTolerated, hostPort, memberEndpoint, type ServerEndpoint } from "./model/endpoint.ts";
export { compareIncarnations, firstIncarnation, nextIncarnationNumber, type Incarnation } from "./model/incarnation.ts";
export {
  isStarted,
  type CredentialPeriod,
  type GroupState,
  type HostOrders,
  type ObservedHost,
  type ObservedStore,
  type Peer,
  type Quorum,
  type SettingsTarget,
  type StoreTag,
} from "./model/observed.ts";
export { type HostAction, type HostState, type HostView } from "./model/plan.ts";
export { type HostReport, type UnregisteredHost } from "./model/report.ts";
export { planRollout, settingsTargetOf, turnMsMax, type RolloutStatus } from "./rollout/plan-rollout.ts";
export { type HostRole } from "./settings/role.ts";
export {
  isFileSetting,
  isListSetting,
  setting,
  settingList,
  settingNames,
  settingsOf,
  settingTable,
  type Setting,
  type SettingName,
  type Settings,
  type SettingType,
  clusterNetworks,
  typedSettings,
} from "@triarch/apimachinery";
export {
  extraFlagsAfter,
  flagsByName,
  isExtraFlagSetting,
  programsWithExtraFlags,
  withClusterFlags,
} from "./settings/extra-flags.ts";
export {
  appliesTo,
  differingSettings,
  disagreements,
  settingsFor,
  shareableNames,
  type SharedSettings,
} from "./settings/shared-settings.ts";
export { turnHolder, type OperationProgress, type OperationsStatus } from "./model/operations.ts";
export { virtualIpUrl } from "./model/virtual-ip.ts";
export {
  planVirtualIp,
  virtualIpReport,
  type VirtualIpPeer,
  type VirtualIpReport,
  type VirtualIpView,
} from "./virtual-ip/plan-virtual-ip.ts";
export {
  authorityNames,
  emptyKeyring,
  isEmptyKeyring,
  issuing,
  mergeKeyrings,
  retiring,
  rotatedKeys,
  trustedCertificates,
  closedRecipients,
  withoutExpiredKeys,
  withRecoveryKey,
  withSecretsKeys,
  withVolumeKeys,
  type Authority,
  type AuthorityName,
  type Keyring,
  type RecoveryKey,
  type RotatedKey,
  type SecretsKey,
  type SecretsKeys,
} from "./keys/keyring.ts";
export {
  awaitsAgents,
  hostsAwaited,
  parseRotationRequest,
  planRotation,
  rotationOperation,
  type RotationObstacle,
  type RotationProgress,
  type RotationRequest,
  type RotationView,
} from "./keys/plan-rotation.ts";
export type { ClusterView } from "./pools/cluster-view.ts";
export { releaseRemedy } from "./pools/kept-machines.ts";
export { localClaims, volumeNode } from "./pools/local-claims.ts";
export * from "./pools/node-pool.ts";
export type { CallState, NodeFacts } from "./pools/observation.ts";
export { planPool, type PoolPlan } from "./pools/plan-pool.ts";
export { idleMachines } from "./pools/scale-down.ts";
export { isUnschedulable, machinesWanted, templateOf } from "./pools/scale-up.ts";
export { handoverText, withHandoverRequest } from "./volumes/handover-state.ts";
export {
  nodesByName,
  setAsideFilesOf,
  standbyLack,
  type NodesByName,
  type SetAsideFiles,
} from "./volumes/standby-state.ts";
export {
  concernsDrain,
  drainRequestPrefix,
  needsEviction,
  planVolumeDrain,
  type DrainOptions,
  type Hindrance,
  type SeenVolumes,
  type VolumeDrain,
} from "./volumes/drain-plan.ts";
export { machineClaims, withVolumesMoved, type MachineClaims } from "./pools/movable-claims.ts";
