export * from "./internal.ts";
// These take the place of the exports of the same names above.
export {
  bindMount,
  commandPath,
  findCniPluginDir,
  findStaticBusybox,
  hasCommand,
  isMountPoint,
  KernelStats,
  makeSharedMount,
  mountHugePages,
  mountOf,
  mountsBelow,
  mountTmpfs,
  PodCgroups,
  removeMountedTree,
  removeSelfBind,
  runCommand,
  tryCommand,
  unmountBelow,
  watchShutdown,
} from "./compat/platform.ts";
