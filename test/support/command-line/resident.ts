// Loading the command line costs ten times as much as most commands, and tests poll some of them. Those that only read
// files or send requests therefore share a process. Whatever starts programs or replaces a store gets its own.
import { spawn, type ChildProcess } from "node:child_process";
import type { Socket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { commandPath, type CommandResult } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { cleanEnv } from "../command.ts";

const residentCommands = [
  /^(status|token|kubeconfig|member (list|remove|promote)|secrets-encryption|recovery-key|volume)( |$)/,
  /^snapshot (check|diff|get|keygen|list|save|schedule|status)( |$)/,
];

export class ResidentCommandLine {
  readonly #enter: readonly string[];
  readonly #cwd: string | undefined;
  #running: { readonly child: ChildProcess; readonly lines: AsyncIterator<string> } | undefined;
  #isBusy = false;

  /** @param enter the arguments of `env` that enter a host's namespaces */
  constructor(enter: readonly string[] = [], cwd?: string) {
    this.#enter = enter;
    this.#cwd = cwd;
  }

  accepts(args: readonly string[]): boolean {
    return !this.#isBusy && residentCommands.some((pattern) => pattern.test(args.join(" ")));
  }

  async run(args: readonly string[], timeoutMs: number): Promise<CommandResult> {
    this.#isBusy = true;
    this.#running ??= this.#start();
    const { child, lines } = this.#running;
    // Only this timer keeps the test's process alive, so that a test need not close an idle command line.
    const timer = setTimeout(() => child.kill("SIGKILL"), timeoutMs);
    (child.stdio[3] as Socket).write(`${JSON.stringify(args)}\n`);
    const line = await lines.next();
    clearTimeout(timer);
    this.#isBusy = false;
    if (line.done !== true) return JSON.parse(line.value) as CommandResult;
    this.#running = undefined;
    return { exitCode: 1, stdout: "", stderr: `it crashed, or was killed after ${timeoutMs / 1000} s` };
  }

  close(): void {
    this.#running?.child.kill("SIGKILL");
    this.#running = undefined;
  }

  #start() {
    const program = [process.execPath, "--disable-warning=ExperimentalWarning", join(import.meta.dirname, "main.ts")];
    const child = spawn("env", [...this.#enter, ...program], {
      cwd: this.#cwd,
      env: { ...process.env, PATH: commandPath({ platform }), ...cleanEnv },
      stdio: ["ignore", "pipe", "inherit", "pipe"],
    });
    const [results, requests] = [child.stdio[1] as Socket, child.stdio[3] as Socket];
    // The end of its output reports a crash.
    requests.on("error", () => undefined);
    for (const handle of [child, results, requests]) handle.unref();
    return { child, lines: createInterface({ input: results })[Symbol.asyncIterator]() };
  }
}
