import { typedSettings, type Settings } from "@triarch/plans";

/** Undefined if it is off. */
export function nodeFailoverMs(settings: Settings): number | undefined {
  return typedSettings(settings).nodeFailoverMs || undefined;
}
