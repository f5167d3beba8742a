import { startMaster, type MasterOptions, type RunningMaster } from "@triarch/kube-apiserver/internal";
import type { Abortable, WithPlatform } from "@triarch/platform";

/** @throws Error | UsageError with a one-line message about the port, data directory, certificates or quorum */
export function startApiServer(
  options: MasterOptions,
  { platform, signal }: WithPlatform & Abortable,
): Promise<RunningMaster> {
  const storeThread = import.meta.url.endsWith(".ts") ? "./store-thread.ts" : "./store-thread.js";
  return startMaster(platform, options, new URL(storeThread, import.meta.url), signal);
}
