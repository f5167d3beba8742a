// This process's CPU priority on Linux. Raising it needs CAP_SYS_NICE; without that, nothing changes.
import type { Platform } from "@triarch/platform";
import type { Priority } from "./election-priority.ts";

/** A thread at this nice value gets about nine times the CPU share of one at 0. */
export const raisedNice = -10;
/** With autogroups, the kernel first divides the CPU among sessions, and a thread's nice value counts only within one. */
const autogroupFile = "/proc/self/autogroup";

/** Raises the calling thread and the main thread. An operator's own choice of a nice value is left alone. */
export function processPriority(platform: Platform): Priority | undefined {
  if (process.platform !== "linux" || platform.os.getPriority() !== 0) return undefined;
  const ownsAutogroup = leadsDefaultAutogroup(platform);
  return {
    raise() {
      for (const thread of [0, platform.process.pid]) ifPermitted(() => platform.os.setPriority(thread, raisedNice));
      if (ownsAutogroup) ifPermitted(() => platform.files.writeFileSync(autogroupFile, String(raisedNice)));
    },
    restore() {
      if (ownsAutogroup) ifPermitted(() => platform.files.writeFileSync(autogroupFile, "0"));
      // A thread that was started in the meantime has inherited the value.
      for (const thread of threadIds(platform)) {
        ifPermitted(() => {
          if (platform.os.getPriority(thread) === raisedNice) platform.os.setPriority(thread, 0);
        });
      }
    },
  };
}

/** A process that was started from a shell shares the shell's session, which is not its to change. */
function leadsDefaultAutogroup(platform: Platform): boolean {
  try {
    const stat = platform.files.readFileSync("/proc/self/stat", "utf8");
    const [, , , session] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return (
      Number(session) === platform.process.pid &&
      platform.files.readFileSync(autogroupFile, "utf8").endsWith(" nice 0\n")
    );
  } catch {
    return false; // the kernel has no autogroups
  }
}

function threadIds(platform: Platform): number[] {
  try {
    return platform.files.readdirSync("/proc/self/task").map(Number);
  } catch {
    return [0, platform.process.pid];
  }
}

function ifPermitted(change: () => void): void {
  try {
    change();
  } catch {
    // The priority is an optimization, and a thread may have exited.
  }
}
