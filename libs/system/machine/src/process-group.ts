import type { Platform } from "@triarch/platform";

/** @param pid of a child that was started `detached`; undefined if it did not start. The group may have exited. */
export function signalGroup(platform: Platform, pid: number | undefined, name: "SIGTERM" | "SIGKILL"): void {
  try {
    if (pid !== undefined) platform.process.kill(-pid, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
