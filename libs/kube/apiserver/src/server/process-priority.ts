// This process's CPU priority on Linux. Raising it needs CAP_SYS_NICE; without that, nothing changes.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { getPriority, setPriority } from "node:os";
import type { Priority } from "./election-priority.ts";

/** A thread at this nice value gets about nine times the CPU share of one at 0. */
export const raisedNice = -10;
/** With autogroups, the kernel first divides the CPU among sessions, and a thread's nice value counts only within one. */
const autogroupFile = "/proc/self/autogroup";

/** Raises the calling thread and the main thread. An operator's own choice of a nice value is left alone. */
export function processPriority(): Priority | undefined {
  if (process.platform !== "linux" || getPriority() !== 0) return undefined;
  const ownsAutogroup = leadsDefaultAutogroup();
  return {
    raise() {
      for (const thread of [0, process.pid]) ifPermitted(() => setPriority(thread, raisedNice));
      if (ownsAutogroup) ifPermitted(() => writeFileSync(autogroupFile, String(raisedNice)));
    },
    restore() {
      if (ownsAutogroup) ifPermitted(() => writeFileSync(autogroupFile, "0"));
      // A thread that was started in the meantime has inherited the value.
      for (const thread of threadIds()) {
        ifPermitted(() => {
          if (getPriority(thread) === raisedNice) setPriority(thread, 0);
        });
      }
    },
  };
}

/** A process that was started from a shell shares the shell's session, which is not its to change. */
function leadsDefaultAutogroup(): boolean {
  try {
    const stat = readFileSync("/proc/self/stat", "utf8");
    const [, , , session] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return Number(session) === process.pid && readFileSync(autogroupFile, "utf8").endsWith(" nice 0\n");
  } catch {
    return false; // the kernel has no autogroups
  }
}

function threadIds(): number[] {
  try {
    return readdirSync("/proc/self/task").map(Number);
  } catch {
    return [0, process.pid];
  }
}

function ifPermitted(change: () => void): void {
  try {
    change();
  } catch {
    // The priority is an optimization, and a thread may have exited.
  }
}
