// A watchdog stays armed when the process that has opened it is killed or frozen. Code that does so on purpose uses these.
import type { Platform } from "@triarch/platform";

const watchdogDevice = /^\/dev\/watchdog\d*$/;
const release = { attemptsMax: 60, pauseMs: 50 };

/** @returns the devices that the process has open */
export async function watchdogsOf({ files }: Platform, pid: number): Promise<readonly string[]> {
  const descriptors = await files.readdir(`/proc/${pid}/fd`).catch(() => []);
  const targets = await Promise.all(descriptors.map((fd) => files.readlink(`/proc/${pid}/fd/${fd}`).catch(() => "")));
  return targets.filter((target) => watchdogDevice.test(target));
}

/**
 * A killed process counts as gone once its main thread has exited, but it holds the device until its last thread has.
 * A device that stays busy has been opened by another process, and is left to that one.
 */
export async function disarmWatchdog({ files, timers }: Platform, device: string): Promise<void> {
  for (let attempt = 0; attempt < release.attemptsMax; attempt++) {
    try {
      files.writeFileSync(device, "V", { flag: "r+" });
      return;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EBUSY") throw error;
    }
    await timers.sleep(release.pauseMs);
  }
}
