// The assumptions of node failover that a machine can check. A limit that is no fault passes, with a note.
import { hasWorker, hostGuardName, nodeFailoverMs, type HostOutline } from "@triarch/host-files";
import { typedSettings } from "@triarch/plans";
import {
  loadSoftdog,
  softdog,
  softdogRemedy,
  softdogTimeoutSeconds,
  watchdogAttributes,
  watchdogName,
} from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { ProcessStatus } from "@triarch/supervisor";
import { advisory, check, type Check } from "./check.ts";
import { programRunner } from "./environment-checks.ts";
import type { RunProgram } from "./network/firewall-checks.ts";

const useSoftdog = "run `triarch service install --watchdog-device softdog`";
/** A distribution's drop-in would override system.conf itself, and drop-ins apply in the order of their names. */
const systemdRemedy =
  "write `[Manager]` and `RuntimeWatchdogSec=0` to /etc/systemd/system.conf.d/zz-no-watchdog.conf and run `systemctl daemon-reexec`, or pass another --watchdog-device";

/** @param processes those of the host's supervisor, if it runs */
export async function checkNodeFailover(
  platform: Platform,
  host: HostOutline,
  processes: readonly Pick<ProcessStatus, "name" | "unit">[] = [],
  run: RunProgram = programRunner(platform),
): Promise<readonly Check[]> {
  if (!hasWorker(host) || nodeFailoverMs(host.settings) === undefined) return [];
  return [
    ...processes.filter(({ name }) => name === hostGuardName).map(({ unit }) => checkGuardUnit(unit)),
    await checkWatchdog(platform, typedSettings(host.settings).watchdogDevice ?? "", run),
    ...(await checkVirtualMachine(run)),
  ];
}

function checkGuardUnit(unit: string | undefined): Check {
  if (unit !== undefined) return { name: "guard unit", result: "ok", detail: unit };
  const problem = "the guard has no systemd unit, so nothing restarts it while triarch is down";
  const remedy = "run `triarch service install`; if triarch is a service already, see the supervisor's log";
  return advisory(check("guard unit", false, problem, remedy));
}

async function checkWatchdog(platform: Platform, named: string, run: RunProgram): Promise<Check> {
  const name = "watchdog";
  if (named === "") {
    const detail = "none is configured, so pods are fenced only while the guard or the kubelet runs";
    return { name, result: "ok", detail, remedy: useSoftdog };
  }
  const loadProblem = named === softdog ? await loadSoftdog(platform) : undefined;
  if (loadProblem !== undefined) return check(name, false, loadProblem, softdogRemedy);
  const { device = named, problem, showsOptions, timeoutMs } = watchdogAttributes(platform, named);
  if (problem !== undefined) return check(name, false, problem, useSoftdog);
  if (await isUsedBySystemd(device, run))
    return check(name, false, `systemd uses the watchdog ${device}, so the guard cannot open it`, systemdRemedy);
  if (named === softdog && timeoutMs !== softdogTimeoutSeconds * 1_000) {
    const detail = `softdog is in use or built into the kernel, so it keeps its timeout of ${timeoutMs / 1000} s`;
    const remedy = `add softdog.soft_margin=${softdogTimeoutSeconds} to the kernel's command line, and reboot`;
    return advisory(check(name, false, detail, remedy));
  }
  if (showsOptions) return { name, result: "ok", detail: `${device}, with a timeout of ${timeoutMs / 1000} s` };
  const unknown = `the kernel does not show whether ${device} has magic close`;
  return advisory(check(name, false, unknown, "make sure that its driver has it, as softdog does"));
}

async function isUsedBySystemd(device: string, run: RunProgram): Promise<boolean> {
  const { stdout } = await run("systemctl", ["show", "--property=RuntimeWatchdogUSec,WatchdogDevice"]);
  const [, timeout = "0"] = /^RuntimeWatchdogUSec=(.+)$/m.exec(stdout) ?? [];
  const [, used = "/dev/watchdog"] = /^WatchdogDevice=(.+)$/m.exec(stdout) ?? [];
  return timeout !== "0" && watchdogName(used) === watchdogName(device);
}

async function checkVirtualMachine(run: RunProgram): Promise<readonly Check[]> {
  const { exitCode, stdout } = await run("systemd-detect-virt", ["--vm"]);
  if (exitCode !== 0) return [];
  const detail = `${stdout.trim()}: a paused machine cannot enforce its lease, and its pods may write again when it resumes`;
  return [{ name: "virtual machine", result: "ok", detail, remedy: "drain the node before you pause it" }];
}
