// The released signature, in which the platform is optional (ADR 22).
// The API server's bundle exports it, so it does not import the whole package.
import { systemPlatform, type OnPlatform } from "@triarch/platform";
import type { MasterOptions } from "../internal.ts";
import * as strict from "../server/standalone.ts";

export function standaloneMaster(
  options: strict.StandaloneOptions,
  { platform = systemPlatform }: OnPlatform = {},
): Promise<MasterOptions> {
  return strict.standaloneMaster(options, { platform });
}
