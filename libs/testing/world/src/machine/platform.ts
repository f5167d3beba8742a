// The platform of one thread of a simulated process.
import type { EventEmitter } from "node:events";
import { Writable } from "node:stream";
import { format } from "node:util";
import type { CurrentProcess, Platform, Programs, Thread, ThreadPort } from "@triarch/platform";
import { platformTimers } from "@triarch/test-support";
import { diskPorts } from "../disk/ports.ts";
import type { TaskDisk } from "../disk/task-disk.ts";
import { networkPort } from "../network/ports.ts";
import type { Task } from "../time/task.ts";
import { Child, type SpawnOptions } from "./child.ts";
import { Port } from "./message-port.ts";
import { operatingSystemOf } from "./operating-system.ts";
import type { SimulatedProcess } from "./process.ts";
import { ThreadEnded } from "./program.ts";
import { seededRandom } from "./random.ts";
import { Worker } from "./worker.ts";

export interface ThreadState {
  readonly task: Task;
  readonly argv: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly signals: EventEmitter;
  readonly exit: (code: number) => void;
  readonly parentPort?: Port;
  readonly workerData?: unknown;
}

export function threadPlatform(owner: SimulatedProcess, thread: ThreadState): Platform {
  const { computer } = owner;
  const { events, rng } = computer.simulation;
  const { task } = thread;
  const nowMs = (): number => computer.wallMs() + owner.clockOffsetMs;
  const disk = owner.diskOf(task);
  const current = currentProcess(owner, thread, disk);
  const spawn = (file: string, args: readonly string[], options: SpawnOptions = {}): Child =>
    new Child({ owner, task, env: current.env }, file, args, options);
  const platform: Platform = {
    version: owner.version,
    clock: { nowMs, monotonicMs: () => events.nowMs },
    timers: platformTimers(task),
    tickScale: computer.tickScale,
    random: seededRandom(rng),
    ...diskPorts(disk),
    network: networkPort(computer.stack, task, nowMs, (path) => {
      platform.files.writeFileSync(path, "", { flag: "wx" });
      return () => platform.files.rmSync(path, { force: true });
    }),
    packets: { send: (_device, { payload }) => task.effect(() => computer.stack.announce(senderOfArp(payload))) },
    programs: { spawn: spawn as unknown as Programs["spawn"] },
    threads: {
      start: (module, options) =>
        new Worker({ owner, task, env: current.env }, module, options, threadPlatform) as unknown as Thread,
      channel: () => Port.pair(task, task) as unknown as { port1: ThreadPort; port2: ThreadPort },
      parentPort: (thread.parentPort ?? null) as ThreadPort | null,
      workerData: thread.workerData,
      idleMs: () => events.nowMs,
    },
    process: current,
    console: {
      log: (...values: unknown[]) => current.stdout.write(`${format(...values)}\n`),
      error: (...values: unknown[]) => current.stderr.write(`${format(...values)}\n`),
    },
    os: operatingSystemOf(computer),
  };
  return platform;
}

function currentProcess(
  owner: SimulatedProcess,
  { task, argv, env, signals, exit }: ThreadState,
  disk: TaskDisk,
): CurrentProcess {
  const stream = (fd: number): CurrentProcess["stdout"] => {
    const output = new Writable({
      write(chunk: Buffer, _encoding, done) {
        if (!task.hasEnded) disk.change([fd], () => owner.descriptors.write(fd, chunk, null));
        done();
      },
    });
    return Object.assign(output, { fd, isTTY: false, columns: 0 });
  };
  const listening = (method: "on" | "once" | "off") => (signal: NodeJS.Signals, listener: () => void) => {
    signals[method](signal, listener);
    return current;
  };
  const current: CurrentProcess = {
    pid: owner.pid,
    env: { ...env },
    argv: [...argv],
    exitCode: undefined,
    stdin: Object.assign(owner.stdin, { isTTY: false }),
    stdout: stream(1),
    stderr: stream(2),
    on: listening("on"),
    once: listening("once"),
    off: listening("off"),
    getuid: () => 0,
    kill(pid, signal = "SIGTERM") {
      if (task.hasEnded) return true;
      const targets = owner.computer.targetsOf(pid);
      if (signal !== 0) for (const target of targets) task.effect(() => target.signal(signal as NodeJS.Signals));
      return true;
    },
    exit(code) {
      if (!task.hasEnded) task.effect(() => exit(Number(code ?? current.exitCode ?? 0)));
      throw new ThreadEnded();
    },
    execve(file, [, ...args] = [], newEnv = current.env) {
      if (!task.hasEnded) task.effect(() => owner.replaceWith({ file, args, env: newEnv }));
      throw new ThreadEnded();
    },
  };
  return current;
}

function senderOfArp(payload: Buffer): string {
  return payload.subarray(14, 18).join(".");
}
