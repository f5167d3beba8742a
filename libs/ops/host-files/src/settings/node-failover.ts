import { parseDurationMs } from "@triarch/base";
import { setting, type Settings } from "@triarch/host-plan";

/** Undefined if it is off. */
export function nodeFailoverMs(settings: Settings): number | undefined {
  return parseDurationMs(setting(settings, "node-failover")) || undefined;
}
