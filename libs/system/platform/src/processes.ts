// This process and its machine, and the programs and threads that it starts.
import type { spawn } from "node:child_process";
import os from "node:os";
import {
  MessageChannel,
  parentPort,
  Worker,
  workerData,
  type MessagePort,
  type WorkerOptions,
} from "node:worker_threads";
import { spawnProgram } from "./spawn.ts";

type Stream = NodeJS.WritableStream & Pick<NodeJS.WriteStream, "isTTY" | "columns"> & { readonly fd: number };
type Identity = Pick<NodeJS.Process, "pid" | "env" | "argv" | "getuid">;
type Control = Pick<NodeJS.Process, "exitCode" | "exit" | "kill" | "execve">;

/** A part of Node's `process`. */
export interface CurrentProcess extends Identity, Control {
  readonly stdin: NodeJS.ReadableStream & Pick<NodeJS.ReadStream, "isTTY">;
  readonly stdout: Stream;
  readonly stderr: Stream;
  on(signal: NodeJS.Signals, listener: () => void): this;
  once(signal: NodeJS.Signals, listener: () => void): this;
  off(signal: NodeJS.Signals, listener: () => void): this;
}

export type OperatingSystem = Pick<
  typeof os,
  | "availableParallelism"
  | "cpus"
  | "freemem"
  | "getPriority"
  | "homedir"
  | "hostname"
  | "loadavg"
  | "networkInterfaces"
  | "setPriority"
  | "tmpdir"
  | "totalmem"
  | "uptime"
>;

export interface Programs {
  readonly spawn: typeof spawn;
}

export type ThreadPort = MessagePort;
export type Thread = Worker;

export interface Threads {
  /** @param module exports `main(platform)`, and passes it to `runIfThread` */
  start(module: URL | string, options: WorkerOptions): Thread;
  channel(): { readonly port1: ThreadPort; readonly port2: ThreadPort };
  /** Null on the main thread. */
  readonly parentPort: ThreadPort | null;
  readonly workerData: unknown;
  /** The total time that this thread has waited for events. */
  idleMs(): number;
}

export const systemOs: OperatingSystem = os;

export const systemPrograms: Programs = { spawn: spawnProgram };

export const systemThreads: Threads = {
  start: (module, options) => new Worker(module, options),
  channel: () => new MessageChannel(),
  parentPort,
  workerData,
  idleMs: () => performance.eventLoopUtilization().idle,
};
