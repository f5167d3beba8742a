import { connectionFailureText } from "@triarch/base";

/** A backup cannot be read, written or transferred. The message names the cause and, where there is one, the remedy. */
export class BackupError extends Error {
  override readonly name = "BackupError";
}

/** Runs `work` and prefixes a library's or the system's error with what was being done. */
export async function explaining<T>(context: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof BackupError || !(error instanceof Error)) throw error;
    const isTimeout = error.cause instanceof Error && error.cause.name === "TimeoutError";
    throw new BackupError(
      `${context}: ${isTimeout ? "no response in time" : connectionFailureText(error) || error.name}`,
      {
        cause: error,
      },
    );
  }
}
