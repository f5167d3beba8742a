// The released signatures, in which the platform is optional (ADR 22).
import {
  classWithDefaultPlatform,
  classWithPositionalOption,
  withDefaultPlatform,
  withPositionalOption,
  withSeparateOptions,
} from "@triarch/platform";
import * as strict from "../internal.ts";

export const bindMount = withDefaultPlatform(strict.bindMount);
export const commandPath = withDefaultPlatform(strict.commandPath);
export const findCniPluginDir = withPositionalOption(strict.findCniPluginDir, "candidates");
export const findStaticBusybox = withPositionalOption(strict.findStaticBusybox, "candidates");
export const hasCommand = withDefaultPlatform(strict.hasCommand);
export const isMountPoint = withDefaultPlatform(strict.isMountPoint);
export const makeSharedMount = withDefaultPlatform(strict.makeSharedMount);
export const mountHugePages = withDefaultPlatform(strict.mountHugePages);
export const mountOf = withDefaultPlatform(strict.mountOf);
export const mountsBelow = withDefaultPlatform(strict.mountsBelow);
export const mountTmpfs = withDefaultPlatform(strict.mountTmpfs);
export const removeMountedTree = withDefaultPlatform(strict.removeMountedTree);
export const removeSelfBind = withDefaultPlatform(strict.removeSelfBind);
export const runCommand = withSeparateOptions(strict.runCommand);
export const tryCommand = withSeparateOptions(strict.tryCommand);
export const unmountBelow = withDefaultPlatform(strict.unmountBelow);
export const watchShutdown = withDefaultPlatform(strict.watchShutdown);

export const KernelStats = classWithPositionalOption(strict.KernelStats, "root");
export type KernelStats = strict.KernelStats;

export const PodCgroups = classWithDefaultPlatform(strict.PodCgroups);
export type PodCgroups = strict.PodCgroups;
