import { readFile } from "node:fs/promises";
import { messageOf, OperationError } from "@triarch/operation";
import type { ProcessStatus } from "./process-spec.ts";

const earlyExitsMax = 4;
const logTailLines = 6;

/** Whether the process keeps exiting at start-up. */
export function isCrashLooping({ state, earlyExits = 0 }: ProcessStatus): boolean {
  return state === "backoff" && earlyExits >= earlyExitsMax;
}

/** @throws OperationError with the end of the log of a process that keeps exiting at start-up */
export async function requireNoCrashLoop(statuses: readonly ProcessStatus[]): Promise<void> {
  const failing = statuses.find(isCrashLooping);
  if (failing === undefined) return;
  const lines = new Set(await logTail(failing.logFile));
  throw new OperationError(
    "crashLoop",
    [`${failing.name} keeps exiting (${failing.lastExit}); the end of ${failing.logFile}:`, ...lines].join("\n  "),
  );
}

export async function logTail(file: string): Promise<readonly string[]> {
  try {
    return (await readFile(file, "utf8")).trimEnd().split("\n").slice(-logTailLines);
  } catch (error) {
    return [messageOf(error)];
  }
}
