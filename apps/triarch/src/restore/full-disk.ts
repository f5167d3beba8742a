import { CommandFailure, messageOf } from "../errors.ts";

/** @returns the failure to report if `error` means that the disk of `folder` is full. LevelDB's errors have no errno. */
export function fullDiskFailure(folder: string, error: unknown): CommandFailure | undefined {
  if (!/no space left|quota exceeded/i.test(messageOf(error))) return undefined;
  return new CommandFailure(`the disk of ${folder} is full`, {
    remedy: "free some space and repeat the command; nothing was changed",
    cause: error,
  });
}
