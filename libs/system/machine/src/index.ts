export { CommandError, commandPath, hasCommand, outputOf, readCommand, runCommand, tryCommand } from "./command.ts";
export type { CommandOptions, CommandResult } from "./command.ts";
export { dockerClient, dockerVersion, removeStalePidFile, startDockerEngine } from "./docker-engine.ts";
export {
  ensureLocalImage,
  importMarkerName,
  streamIntoDocker,
  loadDockerImages,
  localImage,
  localPauseImage,
  withBusyboxArchive,
} from "./local-image.ts";
export {
  ctr,
  importIntoContainerd,
  importLocalImages,
  privateEndpoint,
  startContainerd,
  stopContainerd,
  systemCriEndpoint,
} from "./containerd.ts";
export type { PrivateContainerd } from "./containerd.ts";
export {
  installCommand,
  installPackages,
  missingPackages,
  resticPackage,
  resticVersionMin,
  testPackages,
  volumePackages,
  wireGuardPackage,
  workerPackages,
} from "./system-packages.ts";
export { signalGroup } from "./process-group.ts";
export { cniPluginDirs, findCniPluginDir, findStaticBusybox } from "./system-files.ts";
export type { SystemPackage } from "./system-packages.ts";
export {
  bindMount,
  isMountPoint,
  makeSharedMount,
  mountHugePages,
  mountIdByName,
  mountOf,
  mountsBelow,
  mountTable,
  mountTmpfs,
  removeMountedTree,
  removeSelfBind,
  unmountBelow,
} from "./mounts.ts";
export { hostInventory, itemsKeptBy, itemsRemovedBy } from "./host-inventory.ts";
export type { HostItem, Keeper, KeptBy, RemovedBy, Remover } from "./host-inventory.ts";
export { hostNames } from "./host-names.ts";
export { removeEmptyFolders } from "./kept-file.ts";
export { PodCgroups, type QosClass } from "./pod-cgroups.ts";
export { loadSoftdog, softdogRemedy, softdogTimeoutSeconds } from "./softdog.ts";
export { softdog, watchdogAttributes, watchdogName, type WatchdogAttributes } from "./watchdog-attributes.ts";
export { disarmWatchdog, watchdogsOf } from "./watchdog-holder.ts";
export { removeShutdownDelay, restoreShutdownDelay, watchShutdown } from "./shutdown-watch.ts";
export * from "./cgroup-stats.ts";
export { bootIdOf, killPodProcesses, signalPodProcesses } from "./pod-processes.ts";
export { copyOf, liveFolderOf, LiveFiles, removeLiveFiles } from "./live-files.ts";
export { keepLiveRestore, removeLiveRestore } from "./live-restore.ts";
export { lockProgramPages } from "./program-pages.ts";
export { WriteBehind } from "./write-behind.ts";
export { enclosingService, removeScopeOrder, stopScopesAfterOwnService } from "./container-scopes.ts";
export { NetworkReader, networkReader } from "./network-reader.ts";
export type {
  IpRoute,
  IpRule,
  NftElement,
  NftExpression,
  NftStatement,
  NftTable,
  RunProgram,
} from "./network-reader.ts";
export { pipeThrough } from "./pipe-through.ts";
export { announceAddress } from "./announcer/announce.ts";
export { AnnounceError } from "./announcer/errors.ts";
