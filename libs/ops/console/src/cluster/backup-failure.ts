// The remedies of `@triarch/recovery` name the flags of `triarch snapshot`, which the page does not have.
import { ArchiveError } from "@triarch/backups";
import { OperationError } from "@triarch/reporting";

/** A flag that is not part of a whole command in backticks. */
const bareFlag = /^[^`]*(?:`[^`]*`[^`]*)*?(--[a-z][a-z0-9-]*)/;
const consoleFlag = /^--(?:key-file|s3-)/;

/** Throws the same failure, with a remedy that the user of the page can follow. */
export function rethrowForPage(error: unknown): never {
  if (!(error instanceof OperationError)) throw error;
  const remedy = pageRemedyOf(error);
  throw remedy === undefined ? error : new OperationError(error.failure.code, error.message, { remedy, cause: error });
}

function pageRemedyOf({ cause, remedy = "" }: OperationError): string | undefined {
  if (cause instanceof ArchiveError && cause.restorable !== undefined) {
    const { revision, atMs } = cause.restorable;
    return `the nearest point that can be restored is of ${new Date(atMs).toISOString()}: enter its revision, ${revision}`;
  }
  const flag = bareFlag.exec(remedy)?.[1];
  if (flag === undefined) return undefined;
  const where = consoleFlag.test(flag) ? "when you start the console" : "with `triarch snapshot` in a terminal";
  return `${where}, ${remedy}`;
}
