import type { SettingName } from "@triarch/plans";
import { OperationError } from "@triarch/reporting";

export interface Culprit {
  /** Leaving out one of these may end the problem. The likeliest comes first. */
  readonly names: readonly SettingName[];
  /** The item at fault, for a setting that is a list. */
  readonly item?: string;
}

/** Settings that are valid one by one, but not together or not in full. */
export class SettingError extends OperationError {
  readonly culprit: Culprit;

  constructor(culprit: Culprit, message: string, remedy = "see --help") {
    super("usage", message, { remedy });
    this.culprit = culprit;
  }
}
