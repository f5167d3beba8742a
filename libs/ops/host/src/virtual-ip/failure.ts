// Why a server could not hold the virtual IP. The address does not move back, so no later claim may come to clear the problem.
import { AnnounceError, CommandError } from "@triarch/machine";
import { hasFailed, messageOf, OperationError } from "@triarch/reporting";

export interface Failure {
  /** With its remedy. */
  readonly problem: string;
  /** `link`: as soon as the link is right. `restart`: only the operator can. `time`: it may have been a stall or a flap. */
  readonly clearedBy: "link" | "restart" | "time";
}

export function failureOf(error: unknown): Failure {
  const remedy = error instanceof OperationError ? error.remedy : undefined;
  const problem = [messageOf(error), remedy ?? []].flat().join("; ");
  if (hasFailed(error, "usage")) return { problem, clearedBy: "link" };
  if (isLasting(error)) return { problem: `${problem}; correct that, and restart triarch there`, clearedBy: "restart" };
  return { problem, clearedBy: "time" };
}

/** A capability or the program `ip` is missing. */
function isLasting(error: unknown): boolean {
  if (error instanceof AnnounceError)
    return error.failure.code === "sendFailed" && error.failure.systemError === "EPERM";
  return error instanceof CommandError && /not permitted|ENOENT/.test(error.result.stderr);
}
