import { spawn } from "node:child_process";
import { mkdir, open, readFile, writeFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterPaths } from "../cluster/cluster-spec.ts";
import { CommandFailure } from "../errors.ts";
import { requestJson } from "../http-json.ts";
import { ownProgram } from "../programs.ts";
import {
  supervisorFiles,
  type ProcessSpec,
  type ProcessStatus,
  type SupervisorPlan,
  type SupervisorState,
} from "./process-spec.ts";
import { isRunning, type RunningProcess } from "./running-process.ts";

/** Controls the supervisor of one data directory. */
export class SupervisorClient {
  readonly #paths: ClusterPaths;

  constructor(paths: ClusterPaths) {
    this.#paths = paths;
  }

  /** @returns undefined when no supervisor answers */
  async status(): Promise<readonly ProcessStatus[] | undefined> {
    try {
      return (await this.#request("GET", "/status")) as readonly ProcessStatus[];
    } catch {
      return undefined;
    }
  }

  /** `remove`: stop it and forget it. */
  async order(order: "hold" | "start" | "stop" | "kill" | "remove", name: string): Promise<void> {
    await this.#request("POST", `/${order}/${name}`);
  }

  /** Another process from now on; the next `up` has to know of it by itself. */
  async add(process: ProcessSpec): Promise<void> {
    await this.#request("POST", "/add", process);
  }

  /** Resolves when certificates, kubeconfigs and the balancer match the current members. `rotate` reissues every leaf. */
  async refresh({ rotate = false } = {}): Promise<void> {
    await this.#request("POST", rotate ? "/rotate" : "/refresh");
  }

  /** Requests a graceful shutdown and waits for it, then kills what is left. */
  async shutDown(timeoutMs = 60_000): Promise<void> {
    const left = await this.liveProcesses();
    try {
      await this.#request("POST", "/shutdown");
      await this.#waitGone(left, timeoutMs);
    } catch {
      // The supervisor is gone, so its processes are signalled directly.
    }
    const running = left.filter(isRunning);
    for (const child of running) for (const name of ["SIGCONT", "SIGTERM"] as const) signal(child, name);
    await this.#waitGone(running, 15_000);
    for (const one of running.filter(isRunning)) signal(one, "SIGKILL");
    await this.#waitGone(running, 5_000);
  }

  async #waitGone(all: readonly RunningProcess[], timeoutMs: number): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    while (all.some(isRunning) && performance.now() < deadline) await delay(50);
  }

  /** The recorded processes that are still running, whether or not the supervisor is. */
  async liveProcesses(): Promise<RunningProcess[]> {
    try {
      const state = JSON.parse(await readFile(supervisorFiles(this.#paths).state, "utf8")) as SupervisorState;
      return [state.supervisor, ...state.processes].filter(isRunning);
    } catch {
      return [];
    }
  }

  /** Whether anything of an earlier run still lives. */
  async hasLeftOvers(): Promise<boolean> {
    return (await this.liveProcesses()).length > 0;
  }

  async #request(method: "GET" | "POST", path: string, body?: object): Promise<unknown> {
    const socketPath = supervisorFiles(this.#paths).socket;
    return requestJson(`http://supervisor${path}`, {
      socketPath,
      method,
      body,
      timeoutMs: method === "GET" ? 10_000 : 60_000,
    });
  }
}

/**
 * Starts the supervisor in a process of its own. It ends with this process unless `detach` was called.
 */
export async function startSupervisor(
  paths: ClusterPaths,
  processes: readonly ProcessSpec[],
  options: {
    readonly onLine: (line: string) => void;
  },
): Promise<SupervisorHandle> {
  const files = supervisorFiles(paths);
  await mkdir(paths.run, { recursive: true });
  await mkdir(paths.logs, { recursive: true });
  const plan: SupervisorPlan = { dataDir: paths.root, processes };
  await writeFile(files.plan, JSON.stringify(plan, undefined, 2), { mode: 0o600 });
  const log = await open(paths.log("supervisor"), "a", 0o600);
  const [file, ...args] = ownProgram();
  const child = spawn(file, [...args, "supervise", files.plan], {
    detached: true,
    stdio: ["ignore", log.fd, log.fd, "ipc"],
  });
  await log.close();
  const exited = new Promise<void>((resolve) => child.once("exit", () => resolve()));
  await new Promise<void>((resolve, reject) => {
    child.once("error", reject);
    child.once("exit", (code) => {
      reject(
        new CommandFailure(`the supervisor exited during start-up (code ${code ?? "?"})`, {
          remedy: `see ${paths.log("supervisor")}`,
        }),
      );
    });
    child.on("message", (message: { readonly ready?: boolean; readonly line?: string }) => {
      if (message.ready === true) resolve();
      if (message.line !== undefined) options.onLine(message.line);
    });
  });
  return {
    exited,
    detach: () =>
      new Promise((resolve) => {
        child.once("disconnect", () => resolve());
        child.send({ detach: true });
        child.unref();
      }),
    stop: async () => {
      child.kill("SIGTERM");
      await exited;
    },
  };
}

export interface SupervisorHandle {
  readonly exited: Promise<void>;
  /** The supervisor goes on when this process ends. */
  detach(): Promise<void>;
  /** Ends all processes, then the supervisor. */
  stop(): Promise<void>;
}

function signal(one: RunningProcess, name: NodeJS.Signals): void {
  try {
    process.kill(one.pid, name);
  } catch {
    // It ended in the meantime.
  }
}
