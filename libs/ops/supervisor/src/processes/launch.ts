// Starts one run of a component, as a child process or as a thread of the supervisor.
import { messageOf } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { ProcessSpec } from "./process-spec.ts";

export interface Run {
  /** Undefined for a thread. */
  readonly pid: number | undefined;
  readonly threadId?: number;
  /** Resolves with a description of the exit. */
  readonly exited: Promise<string>;
  requestStop(): void;
  kill(): void;
  /** Lets the supervisor exit while the process runs. */
  unref?(): void;
}

/** Output is appended to `logFile`, or goes to the supervisor's standard error if the file cannot be opened. */
export function launch(platform: Platform, spec: ProcessSpec, logFile: string): Run {
  const start = (log: number): Run => {
    try {
      return spec.thread === true ? startThread(platform, spec, log) : startProcess(platform, spec, log);
    } catch (error) {
      // Node throws some failures, such as a lack of memory, and emits the others.
      const exited = Promise.resolve(`could not start: ${messageOf(error)}`);
      return { pid: undefined, exited, requestStop: () => undefined, kill: () => undefined };
    }
  };
  let log: number;
  try {
    log = platform.files.openSync(logFile, "a", 0o600);
  } catch {
    return start(platform.process.stderr.fd);
  }
  const run = start(log);
  return { ...run, exited: run.exited.finally(() => platform.files.closeSync(log)) };
}

function startProcess(platform: Platform, { command: [file, ...args], env }: ProcessSpec, log: number): Run {
  // Detached, so that Ctrl-C reaches only the supervisor, which stops the processes in order.
  const child = platform.programs.spawn(file, args, {
    stdio: ["ignore", log, log],
    env: { ...platform.process.env, ...env },
    detached: true,
  });
  return {
    pid: child.pid,
    exited: new Promise((resolve) => {
      child.once("error", (error) => resolve(`could not start: ${error.message}`));
      child.once("exit", (code, signal) => resolve(signal === null ? `exit code ${code}` : `signal ${signal}`));
    }),
    requestStop: () => {
      child.kill("SIGCONT"); // A paused process cannot handle SIGTERM.
      child.kill("SIGTERM");
    },
    kill: () => void child.kill("SIGKILL"),
    unref: () => child.unref(),
  };
}

/** Threads receive no signals, so a message from the supervisor is delivered as SIGTERM. */
const stopOnMessage = `import { parentPort } from "node:worker_threads";
parentPort.once("message", () => process.emit("SIGTERM") || process.exit(0)).unref();`;
/** Until then, the thread holds a copy of each module's compiled code. */
const flushAfterStart = `import { flushCompileCache } from "node:module";
setTimeout(flushCompileCache, 30_000).unref();`;

function startThread(platform: Platform, { command, env, name }: ProcessSpec, log: number): Run {
  const [script = "", ...argv] = command.slice(command.findIndex((word, i) => i > 0 && !word.startsWith("-")));
  const worker = platform.threads.start(script, {
    name,
    argv,
    env: { ...platform.process.env, ...env, TRIARCH_LOG_FD: String(log) },
    execArgv: [
      "--disable-warning=ExperimentalWarning",
      "--import",
      `data:text/javascript,${encodeURIComponent(stopOnMessage + flushAfterStart)}`,
    ],
    resourceLimits: { maxYoungGenerationSizeMb: 12 },
  });
  let failure: string | undefined;
  worker.on("error", (error) => (failure = String(error)));
  return {
    pid: undefined,
    threadId: worker.threadId,
    exited: new Promise((resolve) => worker.once("exit", (code) => resolve(failure ?? `exit code ${code}`))),
    requestStop: () => worker.postMessage("stop"),
    kill: () => void worker.terminate(),
  };
}
