// Commands with streams over Docker's hijacked connections. Both directions share one socket. Without a terminal, the
// output arrives in frames that name its stream.
import type Docker from "dockerode";
import { Writable, type Duplex } from "node:stream";
import { finished } from "node:stream/promises";
import { setTimeout as delay } from "node:timers/promises";
import {
  keepingLastOutput,
  CommandTimeoutError,
  type CommandEnd,
  type ContainerStreams,
  type ExecResult,
} from "@triarch/cri";
import { passUnread, readPastFailedWrites } from "@triarch/net";
import type { Engine } from "./engine.ts";
import { OutputFrames } from "./output-frames.ts";
import { kill, killDescendants } from "./process-tree.ts";

/** Docker reports the start and the end of a command a little after its output. */
const pollsMax = 100;
const pollMs = 50;
const outputBytesMax = 10 * 1024;
/** A timeout that is confirmed later than this may be the kubelet's or the engine's fault. */
const lateMs = 500;

/** Runs a command without input and collects the beginning of its output. The timeout starts with the command. */
export async function execute(
  engine: Engine,
  id: string,
  request: {
    readonly command: readonly string[];
    readonly timeoutMs: number;
    readonly signal: AbortSignal | undefined;
  },
): Promise<ExecResult> {
  const { command, timeoutMs } = request;
  let output = Buffer.alloc(0);
  const collector = new Writable({
    write(chunk: Buffer, _encoding, done) {
      if (output.length < outputBytesMax) output = Buffer.concat([output, chunk]).subarray(0, outputBytesMax);
      done();
    },
  });
  const timeout = new AbortController();
  const signal = request.signal === undefined ? timeout.signal : AbortSignal.any([timeout.signal, request.signal]);
  const streams = { stdin: undefined, stdout: collector, stderr: collector, onResize: () => undefined, signal };
  const started = await startCommand(engine, id, { command, tty: false }, streams);
  const late = new CommandTimeoutError(`command "${command.join(" ")}" did not end in ${timeoutMs / 1000} s`);
  const ended = new AbortController();
  untilOverdue(engine, started.exec, timeoutMs, ended.signal).then(
    () => timeout.abort(late),
    (error: unknown) => ended.signal.aborted || timeout.abort(error),
  );
  await started.output.finally(() => ended.abort());
  signal.throwIfAborted();
  return { ...(await exitOf(engine, started.exec)), output: output.toString("utf8") };
}

/**
 * Docker responds before it has started the command. If that took the command's time, or this process was blocked, the
 * command gets its time once more. @throws Error if Docker does not start it, or the signal aborts
 */
async function untilOverdue(engine: Engine, exec: Docker.Exec, timeoutMs: number, signal: AbortSignal): Promise<void> {
  const waitMs = Math.min(timeoutMs, 2 ** 31 - 1);
  const dueAtMs = performance.now() + waitMs;
  await delay(waitMs, undefined, { signal });
  const state = await engine.call("inspect exec", (abortSignal) => exec.inspect({ abortSignal }));
  if (state.Running && hasStarted(state) && performance.now() - dueAtMs <= lateMs) return;
  if ((await pollExec(engine, exec, hasStarted)) === undefined) throw new Error("Docker did not start the command");
  await delay(waitMs, undefined, { signal });
}

function hasStarted({ Running, Pid, ExitCode }: Docker.ExecInspectInfo): boolean {
  return Running ? Pid > 1 : ExitCode !== null;
}

export async function runCommand(
  engine: Engine,
  id: string,
  command: { readonly command: readonly string[]; readonly tty: boolean },
  streams: ContainerStreams,
): Promise<CommandEnd> {
  let pid: number | undefined;
  const { exec, output } = await startCommand(
    engine,
    id,
    command,
    keepingLastOutput(streams, () => pid),
  );
  pollExec(engine, exec, hasStarted).then(
    (state) => (pid = state?.Pid),
    () => undefined, // The request for the exit code reports an engine that fails.
  );
  await output;
  return exitOf(engine, exec);
}

export async function attachTo(engine: Engine, id: string, streams: ContainerStreams): Promise<CommandEnd> {
  const container = engine.docker.getContainer(id);
  const { Config: config, State: started } = await engine.mustInspect(id);
  const tty = config.Tty;
  const socket = (await engine.call("attach", () =>
    container.attach({
      stream: true,
      hijack: true,
      logs: false,
      stdin: streams.stdin !== undefined,
      stdout: streams.stdout !== undefined,
      stderr: streams.stderr !== undefined || tty,
    }),
  )) as Duplex;
  forwardResizes(engine, container, streams);
  const output = carry(
    socket,
    keepingLastOutput(streams, () => started.Pid),
    tty,
  );
  await untilAborted(streams.signal, () => socket.destroy(), output);
  const { State: state } = await engine.mustInspect(id);
  return { exitCode: state.Running ? 0 : state.ExitCode };
}

/** `output` resolves when the command's output has been written, or the signal has killed the command. */
async function startCommand(
  engine: Engine,
  id: string,
  { command, tty }: { readonly command: readonly string[]; readonly tty: boolean },
  streams: ContainerStreams,
): Promise<{ readonly exec: Docker.Exec; readonly output: Promise<void> }> {
  const exec = await engine.call("create exec", (abortSignal) =>
    engine.docker.getContainer(id).exec({
      Cmd: [...command],
      AttachStdin: streams.stdin !== undefined,
      AttachStdout: streams.stdout !== undefined,
      AttachStderr: streams.stderr !== undefined || tty,
      Tty: tty,
      abortSignal,
    }),
  );
  const socket = await engine.call("start exec", () => exec.start({ hijack: true, stdin: true, Tty: tty }));
  forwardResizes(engine, exec, streams);
  const end = (): void =>
    void killCommand(engine, exec, { isOverdue: streams.signal.reason instanceof CommandTimeoutError })
      .catch(() => undefined)
      .finally(() => socket.destroy());
  return { exec, output: untilAborted(streams.signal, end, carry(socket, streams, tty)) };
}

function forwardResizes(engine: Engine, target: Docker.Exec | Docker.Container, streams: ContainerStreams): void {
  streams.onResize(({ width, height }) => {
    engine.call("resize terminal", () => target.resize({ w: width, h: height })).catch(() => undefined);
  });
}

async function untilAborted(signal: AbortSignal, onAbort: () => void, work: Promise<void>): Promise<void> {
  if (signal.aborted) onAbort();
  signal.addEventListener("abort", onAbort, { once: true });
  await work.finally(() => signal.removeEventListener("abort", onAbort));
}

/** Resolves when all of the output has been handed over. */
async function carry(socket: Duplex, { stdin, stdout, stderr }: ContainerStreams, tty: boolean): Promise<void> {
  // A command may exit without reading all of its input.
  readPastFailedWrites(socket);
  if (stdin === undefined) {
    if (!tty) socket.end();
  } else stdin.pipe(socket);
  const frames = new OutputFrames(tty ? "raw" : "framed", { stdout, stderr });
  socket.on("error", () => undefined);
  socket.once("close", () => {
    passUnread(socket, frames);
    frames.end();
  });
  socket.pipe(frames);
  await finished(frames).catch(() => undefined);
  stdin?.unpipe(socket);
  socket.destroy();
}

async function exitOf(engine: Engine, exec: Docker.Exec): Promise<CommandEnd> {
  const ended = await pollExec(engine, exec, ({ Running, ExitCode }) => !Running && ExitCode !== null);
  if (ended === undefined) throw new Error("Docker did not report the command's exit code");
  return { exitCode: ended.ExitCode ?? -1 };
}

/**
 * Kills the command and its children: Docker makes each command the leader of a process group. A probe can time out again
 * and again, so its children go first, although its script then runs on for a moment. A user's script must not.
 */
async function killCommand(engine: Engine, exec: Docker.Exec, { isOverdue }: { isOverdue: boolean }): Promise<void> {
  const state = await pollExec(engine, exec, hasStarted);
  if (state?.Running !== true) return;
  if (isOverdue) await killDescendants(state.Pid);
  for (const target of [-state.Pid, state.Pid]) kill(target);
}

async function pollExec(
  engine: Engine,
  exec: Docker.Exec,
  isSettled: (state: Docker.ExecInspectInfo) => boolean,
): Promise<Docker.ExecInspectInfo | undefined> {
  for (let poll = 0; poll < pollsMax; poll += 1) {
    const state = await engine.call("inspect exec", (abortSignal) => exec.inspect({ abortSignal }));
    if (isSettled(state)) return state;
    await delay(pollMs);
  }
  return undefined;
}
