import type { Platform, WithPlatform } from "@triarch/platform";
import { startTimeByPs } from "./ps.ts";

/** A process, identified by its pid and start time so that a reused pid does not match. */
export interface RunningProcess {
  readonly name: string;
  readonly pid: number;
  /** Clock ticks since boot, from /proc, or the date that `ps` prints where there is no /proc. */
  readonly startTime: string;
}

export function processStartTime(pid: number, { platform }: WithPlatform): string | undefined {
  try {
    const stat = platform.files.readFileSync(`/proc/${pid}/stat`, "utf8");
    // The name in parentheses may contain spaces. The start time is field 22, the 20th after the name.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return fields[0] === "Z" ? undefined : fields[19];
  } catch {
    return platform.files.existsSync(`/proc/${platform.process.pid}/stat`) ? undefined : startTimeByPs(pid);
  }
}

export function isRunning(recorded: RunningProcess, { platform }: WithPlatform): boolean {
  return recorded.startTime !== "" && processStartTime(recorded.pid, { platform }) === recorded.startTime;
}

export function runningProcess(platform: Platform, name: string, pid: number): RunningProcess {
  return { name, pid, startTime: processStartTime(pid, { platform }) ?? "" };
}

/** Does nothing if the process has exited. */
export function signalProcess(platform: Platform, recorded: RunningProcess, signal: NodeJS.Signals): void {
  try {
    if (isRunning(recorded, { platform })) platform.process.kill(recorded.pid, signal);
  } catch {
    // It has exited in the meantime.
  }
}

/** Resolves when all have exited, or after the timeout. */
export async function waitGone(platform: Platform, all: readonly RunningProcess[], timeoutMs: number): Promise<void> {
  const deadlineMs = platform.clock.monotonicMs() + timeoutMs;
  while (all.some((recorded) => isRunning(recorded, { platform })) && platform.clock.monotonicMs() < deadlineMs)
    await platform.timers.sleep(50);
}
