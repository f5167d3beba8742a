// A Node process for test files, with the check of what they leave behind.
import { join } from "node:path";
import { readyLine, type FileRequest } from "./host/protocol.ts";
import { LeakCheck } from "./leaks.ts";
import { inOwnNetwork } from "./own-network.ts";
import { ProcessGroup, type GroupResult, type WaitOptions } from "./process-group.ts";

/** All test processes share a cache of stripped types and compiled code. */
const compileCache = join(import.meta.dirname, "../../node_modules/.cache/triarch");
const node = [process.execPath, "--disable-warning=ExperimentalWarning"];
const host = [`--import=${import.meta.resolve("./host/module-hooks.ts")}`, join(import.meta.dirname, "host/main.ts")];
const scenarioProgram = join(import.meta.dirname, "../../test/scenario/test-file.ts");
const defaultLeakGraceMs = 15_000;
const hostExitMs = 15_000;

export interface TestProcessOptions {
  /** Runs the files in host/main.ts, which takes one after another. Otherwise a file is the process's main module. */
  readonly isShared?: boolean;
  readonly hasOwnNetwork?: boolean;
  /** How long a file's processes may outlive it. */
  readonly leakGraceMs?: number;
}

export interface FileResult extends GroupResult {
  /** A line for each leak. */
  readonly leaks: readonly string[];
}

interface Running {
  readonly group: ProcessGroup;
  readonly leakCheck: LeakCheck;
}

/** Starts with the first file, and again after a file that has failed, exited or left a process running. */
export class TestProcess {
  readonly #options: TestProcessOptions;
  #running: Running | undefined;

  constructor(options: TestProcessOptions) {
    this.#options = options;
  }

  /** @param file relative to `cwd` */
  async run(cwd: string, file: string, wait: WaitOptions): Promise<FileResult> {
    const request: FileRequest = { cwd, file, timeoutMs: wait.timeoutMs };
    this.#running ??= this.#start(request);
    const { group, leakCheck } = this.#running;
    group.send(`${JSON.stringify(request)}\n`);
    const result = await group.wait({ ...wait, readyLine });
    const isReusable = !group.hasExited && leakCheck.isClean(group.pid);
    return { ...result, leaks: isReusable ? [] : await this.close(wait.signal) };
  }

  /** @returns a line for each leak */
  async close(signal: AbortSignal): Promise<readonly string[]> {
    if (this.#running === undefined) return [];
    const { group, leakCheck } = this.#running;
    this.#running = undefined;
    group.endRequests();
    await group.wait({ timeoutMs: hostExitMs, signal });
    const leaks = await leakCheck.finish(signal.aborted ? 0 : (this.#options.leakGraceMs ?? defaultLeakGraceMs));
    group.kill("SIGKILL");
    return leaks;
  }

  #start({ cwd, file, timeoutMs }: FileRequest): Running {
    const { isShared = false, hasOwnNetwork = false } = this.#options;
    const leakCheck = new LeakCheck();
    const env = {
      ...leakCheck.env,
      NODE_COMPILE_CACHE: compileCache,
      TAP: "1",
      TAP_TIMEOUT: String(Math.ceil(timeoutMs / 1000)),
      // tap would remove a `t.testdir()` before the teardown that closes whatever writes to it.
      TAP_SAVE_FIXTURE: "1",
    };
    const interpreter = file.endsWith(".scenario") ? [scenarioProgram] : [];
    const program = [...node, ...(isShared ? host : [...interpreter, file])];
    const command = hasOwnNetwork ? inOwnNetwork(program) : program;
    return { group: new ProcessGroup(command, { cwd, env, hasRequests: isShared }), leakCheck };
  }
}
