export { writeSupportBundle } from "./bundle/write-bundle.ts";
export { changeSettings, readSharedSettings } from "./config/change-settings.ts";
export { sharedSettingName, type SettingChanges } from "./config/proposal.ts";
export { issueKubeconfig, rotateCertificates, type KubeconfigOptions } from "./credentials/certificates.ts";
export { listKubeconfigs, renewKubeconfig, revokeKubeconfigs } from "./credentials/kubeconfigs.ts";
export { describeWait, rotateKeys } from "./credentials/rotation.ts";
export { exportSecretsKeys, readEncryptionStatus, type EncryptionStatus } from "./credentials/secrets-encryption.ts";
export { createJoinToken, deleteJoinToken, listJoinTokens, type TokenRequest } from "./credentials/tokens.ts";
export { deploymentOf } from "./deployment/deployment.ts";
export { examineHost, type Diagnosis } from "./doctor/diagnose.ts";
export { type Reachable } from "./doctor/reachable.ts";
export { diagnoseCluster } from "./doctor/diagnose-cluster.ts";
export { beginMaintenance, endMaintenance } from "./lifecycle/maintenance.ts";
export { cancelUpgrade, upgradeCluster, type UpgradeOptions, type UpgradeOutcome } from "./lifecycle/upgrade.ts";
export { addBareServer } from "./members/bare-server.ts";
export { addMember, promoteMember, removeMember, replaceServer } from "./members/change-members.ts";
export { transferLeadership } from "./members/move-leader.ts";
export { differenceTitle, snapshotDifferences, type Difference } from "./snapshots/compare.ts";
export { listSnapshots, type SnapshotListOptions } from "./snapshots/list.ts";
export { exportSnapshot, saveSnapshot, verifySnapshotFile, type SnapshotSaveOptions } from "./snapshots/save.ts";
export type { ScheduleOptions } from "./snapshots/schedule-flags.ts";
export { readBackupState, scheduleSnapshots } from "./snapshots/schedule.ts";
export { restorableCopyOf, restoreText } from "./status/volume-coverage.ts";
export { callNode, withinSilence } from "./volumes/node-calls.ts";
export { clusterStatus, describeVolumes, statusReader, viewerStatus, type ClusterStatus } from "./status/collect.ts";
export { memberProblems } from "./status/members.ts";
export { continuousWindow, snapshotLine, type ScheduleReport } from "./backup-state/snapshots.ts";
export { startProxy, type ProxyEvent } from "./proxy/proxy.ts";
export { readVirtualIp } from "./status/virtual-ip.ts";
export { redact } from "./bundle/redact.ts";
export { readClusterObject, readHosts, type NamedHostStatus } from "./cluster/objects.ts";
export { cordonNode, drainNode } from "./lifecycle/drain.ts";
export {
  exportRecoveryKey,
  readRecoveryKey,
  type KeyReplacement,
  type RecoveryExportOptions,
} from "./credentials/recovery-key.ts";
export { replaceExposedSecretsKey } from "./credentials/exposed-secrets-key.ts";
export { recipientsLine } from "./backup-state/recipients.ts";
export { acceptEmptyVolume } from "./volumes/accept-empty.ts";
export { readForecast, readForecastSummary } from "./forecast/read-forecast.ts";
export { checkRollback, type RollbackCheck } from "./lifecycle/rollback-check.ts";
export { checkMove, type MoveCheck, type MoveCheckOptions, needsChange } from "./move/check-move.ts";
export { describeCheck } from "./move/describe-check.ts";
export { queryMembers } from "./status/members.ts";
export { describeRoundTrips, longestDistanceMs } from "./status/round-trips.ts";
export { confirmOff } from "./lifecycle/confirm-off.ts";
export type { ClaimFacts, LocalClaim } from "./volumes/claim-facts.ts";
export { readClaimFacts } from "./volumes/read-claims.ts";
export { backUpVolumes, type BackupOutcome } from "./volumes/backup-volumes.ts";
export { listVolumes } from "./volumes/list-volumes.ts";
export { renderVolumes, standbyNoteOf } from "./volumes/render-volumes.ts";
export {
  parseRestoreOptions,
  type VolumeRestoreOptions,
  type VolumeRestoreOutcome,
} from "./volumes/restore-options.ts";
export { restoreVolume } from "./volumes/restore-volume.ts";
export type { HandoverResult } from "./volumes/handover-requests.ts";
export { moveVolume } from "./volumes/move-volume.ts";
export { promoteVolumes } from "./volumes/promote-volumes.ts";
export { discardSetAside } from "./volumes/set-aside.ts";
export { expectFailures, hasNotifier, testNotifications } from "./notify/calls.ts";
export { runNotifier, type NotifierOptions } from "./notifier/run-notifier.ts";
export { openReadable, viewerOf, type Viewer } from "./cluster/viewer.ts";
