// The released signatures, in which the platform is optional (ADR 22).
import type { MasterOptions, RunningMaster } from "@triarch/kube-apiserver/internal";
import { systemPlatform, type OnPlatform } from "@triarch/platform";
import * as strict from "../start.ts";

export { standaloneMaster } from "@triarch/kube-apiserver";

export function startApiServer(
  options: MasterOptions,
  signal?: AbortSignal,
  { platform = systemPlatform }: OnPlatform = {},
): Promise<RunningMaster> {
  return strict.startApiServer(options, { signal, platform });
}
