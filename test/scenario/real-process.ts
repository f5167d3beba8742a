import { spawn, type ChildProcess } from "node:child_process";
import { appendFileSync } from "node:fs";
import type { Process } from "@triarch/scenario";

/** Further output only goes to the log. */
const outputCharactersMax = 8 * 1024 * 1024;
const killedCode = 137;

export class RealProcess implements Process {
  exitCode: number | undefined;
  stdout = "";
  output = "";
  readonly exited: Promise<void>;
  readonly #child: ChildProcess;

  constructor([program = "", ...args]: readonly string[], logFile: string | undefined) {
    const child = (this.#child = spawn(program, args, { detached: true, stdio: ["ignore", "pipe", "pipe"] }));
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (text: string) => {
        if (logFile !== undefined) appendFileSync(logFile, `${new Date().toISOString()} [${child.pid}] ${text}`);
        if (this.output.length > outputCharactersMax) return;
        this.output += text;
        if (stream === child.stdout) this.stdout += text;
      });
    }
    child.once("error", (error) => (this.output += error.message));
    this.exited = new Promise((resolve) => {
      child.once("close", (code) => {
        this.exitCode = code ?? killedCode;
        resolve();
      });
    });
  }

  /** To its process group, since nsenter passes no signal on. */
  signal(name: NodeJS.Signals): void {
    const { pid } = this.#child;
    if (pid === undefined || this.exitCode !== undefined) return;
    try {
      process.kill(-pid, name);
    } catch {
      // It has just exited.
    }
  }
}
