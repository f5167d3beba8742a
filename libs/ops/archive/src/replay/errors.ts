import type { Point } from "../catalog/catalog.ts";

export type ArchiveFailureCode =
  "noBackups" | "severalClusters" | "tooEarly" | "missingChanges" | "damagedSegment" | "foreignSegment" | "needsKey";

/** A point cannot be restored. Callers branch on `code`. */
export class ArchiveError extends Error {
  override readonly name = "ArchiveError";
  readonly code: ArchiveFailureCode;
  /** The nearest point that can be restored: the earliest for "tooEarly", otherwise the latest before the problem. */
  readonly restorable: Point | undefined;

  constructor(
    code: ArchiveFailureCode,
    message: string,
    options: { restorable?: Point | undefined; cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.restorable = options.restorable;
  }
}
