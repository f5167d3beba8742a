// Each fault is held by a process of its own (`triarch hold-fault`), which heals it when its standard input closes.
// So a fault is healed even if the drill is killed.
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { watchdogsOf } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { SupervisorClient } from "../control/supervisor-client.ts";
import { supervisorPaths } from "../processes/process-spec.ts";
import { ownProgram } from "../processes/programs.ts";
import { skewClock } from "./clock-skew.ts";
import { impairDisk } from "./disk-faults.ts";
import { dropPackets } from "./drop-packets.ts";
import type { ActiveFault, Fault, FaultRequest, ServerLossFault, UnplugFault } from "./fault.ts";
import { loseServer } from "./server-loss.ts";
import { unplug } from "./unplug.ts";

/** A fault is healed after this long even if its drill is frozen. */
const holdMsMax = 300_000;

/** Injects a fault into a process of the supervisor of `dataDir`. */
export async function injectFault(dataDir: string, request: FaultRequest): Promise<ActiveFault> {
  const [file, ...args] = ownProgram();
  const holder = systemPlatform.programs.spawn(file, [...args, "hold-fault", dataDir, JSON.stringify(request)], {
    detached: true,
  });
  const exited = Promise.all([text(holder.stderr), once(holder, "exit")]).then(([stderr]) => {
    if (holder.exitCode !== 0) throw new Error(`${request.fault.kind} of ${request.process} failed: ${stderr.trim()}`);
  });
  const atMs = Number(String(await Promise.race([once(holder.stdout, "data"), exited])));
  return {
    atMs,
    heal: () => {
      holder.stdin.destroy();
      return exited;
    },
  };
}

/** The hidden command. It prints the time at which the fault took effect. */
export async function holdFaultCommand(
  dataDir: string,
  request: string,
  _: object,
  signal: AbortSignal,
): Promise<number> {
  const limit = AbortSignal.any([signal, AbortSignal.timeout(holdMsMax)]);
  const released = once(process.stdin.resume(), "end", { signal: limit }).catch(() => undefined);
  process.stdout.on("error", () => undefined); // The drill may be gone already.
  const undo = new AsyncDisposableStack();
  try {
    const supervisor = new SupervisorClient(supervisorPaths(dataDir), { platform: systemPlatform });
    const { process: name, fault } = JSON.parse(request) as FaultRequest;
    const announce = (atMs: number): void => void process.stdout.write(String(atMs));
    if (fault.kind === "server-loss") {
      await loseServer(supervisor, fault, { undo, announce, released });
    } else if (fault.kind === "unplug") {
      // The supervisor has no status, and shares this process's network namespace.
      const pid = (await supervisor.status())?.find((candidate) => candidate.name === name)?.pid;
      if (pid === undefined && name !== "supervisor") throw new Error(`process ${name} is not running`);
      await unplug(pid ?? process.pid, fault, { undo, announce, released });
    } else {
      announce(await inject(supervisor, { process: name, fault }, undo));
      await released;
    }
  } finally {
    process.stdin.destroy();
    await undo.disposeAsync();
  }
  return 0;
}

async function inject(
  supervisor: SupervisorClient,
  { process: name, fault }: { readonly process: string; readonly fault: Exclude<Fault, ServerLossFault | UnplugFault> },
  undo: AsyncDisposableStack,
): Promise<number> {
  const status = (await supervisor.status())?.find((candidate) => candidate.name === name);
  if (status?.state !== "running") throw new Error(`process ${name} is not running`);
  const silences = fault.kind === "kill" || fault.kind === "hang";
  if (silences && status.pid !== undefined && (await watchdogsOf(systemPlatform, status.pid)).length > 0)
    throw new Error(`${name} feeds a watchdog, which would reset the machine; use the drill machine-loss`);
  if (fault.kind === "clock-skew") {
    if (status.pid === undefined) throw new Error(`${name} is a thread of the supervisor and has its clock`);
    await skewClock(supervisor, { name, offsetMs: fault.offsetMs }, undo);
    return Date.now();
  }
  if (fault.kind !== "drop-packets" && fault.kind !== "disk-slow" && fault.kind !== "disk-stall") {
    undo.defer(() => supervisor.order("start", name));
    await supervisor.order("hold", name);
  }
  const startedAtMs = Date.now();
  if (fault.kind === "stop" || fault.kind === "kill") {
    await supervisor.order(fault.kind, name);
    return startedAtMs;
  }
  const { pid } = status;
  if (pid === undefined) throw new Error(`${name} is a thread of the supervisor and can only be stopped or killed`);
  switch (fault.kind) {
    case "hang":
      process.kill(pid, "SIGSTOP");
      undo.defer(() => void process.kill(pid, "SIGCONT"));
      return startedAtMs;
    case "drop-packets":
      await dropPackets(pid, fault, undo);
      return Date.now();
    case "disk-full":
    case "disk-slow":
    case "disk-stall":
      await impairDisk(pid, fault.kind, undo);
      return Date.now();
  }
}
