import { systemPlatform, type OnPlatform } from "@triarch/platform";
import { startTimeByPs } from "./ps.ts";

/** A process, identified by its pid and start time so that a reused pid does not match. */
export interface RunningProcess {
  readonly name: string;
  readonly pid: number;
  /** Clock ticks since boot, from /proc, or the date that `ps` prints where there is no /proc. */
  readonly startTime: string;
}

export function processStartTime(pid: number, { platform = systemPlatform }: OnPlatform = {}): string | undefined {
  try {
    const stat = platform.files.readFileSync(`/proc/${pid}/stat`, "utf8");
    // The name in parentheses may contain spaces. The start time is field 22, the 20th after the name.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return fields[0] === "Z" ? undefined : fields[19];
  } catch {
    return platform.files.existsSync(`/proc/${platform.process.pid}/stat`) ? undefined : startTimeByPs(pid);
  }
}

export function isRunning(recorded: RunningProcess, { platform = systemPlatform }: OnPlatform = {}): boolean {
  return recorded.startTime !== "" && processStartTime(recorded.pid, { platform }) === recorded.startTime;
}
