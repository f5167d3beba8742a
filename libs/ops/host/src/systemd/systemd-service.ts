// The systemd service whose main process this is, and why systemd is stopping it.
import { enclosingService, tryCommand } from "@triarch/machine";
import type { Platform } from "@triarch/platform";

/** Undefined also for a process that a service has merely started, such as a shell's or a CI job's. */
export async function ownService(platform: Platform): Promise<string | undefined> {
  if (platform.process.env["INVOCATION_ID"] === undefined) return undefined;
  const unit = await enclosingService(platform);
  if (unit === undefined) return undefined;
  const mainPid = await query(platform, "show", "--property=MainPID", "--value", unit);
  return Number(mainPid) === platform.process.pid ? unit : undefined;
}

/** Another unit would not be in a network namespace that this one was given. */
export async function hasMachineNetwork({ files }: Platform): Promise<boolean> {
  const [own, machine] = await Promise.all(
    ["self", "1"].map((pid) => files.readlink(`/proc/${pid}/ns/net`).catch(() => undefined)),
  );
  return machine === undefined || own === machine;
}

/** The signal is the same in each case. If systemd does not respond, it counts as a stop. */
export async function reasonForSignal(platform: Platform, unit: string): Promise<"stop" | "restart" | "shutdown"> {
  const [state, jobs] = await Promise.all([
    query(platform, "is-system-running"),
    query(platform, "list-jobs", "--no-legend", "--full", unit),
  ]);
  if (state === "stopping") return "shutdown";
  return /\srestart\s/.test(jobs) ? "restart" : "stop";
}

async function query(platform: Platform, ...args: string[]): Promise<string> {
  return (await tryCommand("systemctl", args, { timeoutMs: 10_000, platform })).stdout.trim();
}
