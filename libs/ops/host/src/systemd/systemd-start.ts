// Starts a unit and follows it until it is ready or has failed.
import { runCommand } from "@triarch/machine";
import type { Platform, WithPlatform } from "@triarch/platform";

export type StartOutcome =
  { readonly kind: "ready" | "waiting"; readonly status: string } | { readonly kind: "failed" };

export interface StartOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** Gets each new status line of the unit. */
  readonly say: (line: string) => void;
  readonly systemctl?: (...args: string[]) => Promise<string>;
}

const pollIntervalMs = 300;

export function systemctlOn(platform: Platform): (...args: string[]) => Promise<string> {
  return (...args) => runCommand("systemctl", args, { timeoutMs: 120_000, platform });
}

/** After the timeout or an abort the unit keeps starting, and the outcome is `waiting`. */
export async function startUnit(
  unit: string,
  options: StartOptions,
  { platform }: WithPlatform,
): Promise<StartOutcome> {
  const { timeoutMs, signal, say, systemctl: call = systemctlOn(platform) } = options;
  // A restart that does not block would show the previous run as active.
  await call("stop", unit);
  // Clears the count of restarts. It fails for a unit that systemd has unloaded, which has none.
  await call("reset-failed", unit).catch(() => undefined);
  await call("start", "--no-block", unit);
  const deadlineMs = platform.clock.monotonicMs() + timeoutMs;
  let shown = "";
  for (;;) {
    const output = await call("show", "--property=ActiveState,SubState,StatusText,NRestarts,Job", unit);
    const outcome = outcomeOf(output);
    if (outcome.kind !== "waiting" || signal.aborted || platform.clock.monotonicMs() >= deadlineMs) return outcome;
    if (outcome.status !== shown && outcome.status !== "") say(outcome.status);
    shown = outcome.status;
    await platform.timers.sleep(pollIntervalMs);
  }
}

function outcomeOf(output: string): StartOutcome {
  const properties = new Map([...output.matchAll(/^(\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]));
  const state = properties.get("ActiveState");
  const status = properties.get("StatusText") ?? "";
  if (state === "active") return { kind: "ready", status };
  // Until its job runs, the unit shows the state, the status and the restarts of its previous run.
  if (state === "inactive" || state === "failed")
    return (properties.get("Job") ?? "") === "" ? { kind: "failed" } : { kind: "waiting", status: "" };
  const hasExited = properties.get("SubState")?.startsWith("auto-restart") === true;
  return hasExited || Number(properties.get("NRestarts")) > 0 ? { kind: "failed" } : { kind: "waiting", status };
}
