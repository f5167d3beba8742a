// Finds what one test file has left behind on Linux, while other tests and clusters run on the same machine.
// Its processes inherit a unique variable, and its `ip netns add` commands pass through a wrapper that logs them.
// A process that is started with an empty environment, or by a daemon such as Docker, is not seen.
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

const variable = "TRIARCH_TEST_OWNER";
const pollMs = 100;

export class LeakCheck {
  readonly #folder = mkdtempSync(join(tmpdir(), "triarch-leaks-"));
  readonly #namespaceLog = join(this.#folder, "namespaces");
  /** The test must run with these variables. */
  readonly env: Readonly<Record<string, string>>;

  constructor() {
    const path = (process.env["PATH"] ?? "").split(delimiter);
    const ip = path.map((folder) => join(folder, "ip")).find((file) => existsSync(file));
    if (ip !== undefined) {
      const log = `[ "$1 $2" = "netns add" ] && echo "$3" >> '${this.#namespaceLog}'`;
      writeFileSync(join(this.#folder, "ip"), `#!/bin/sh\n${log}\nexec '${ip}' "$@"\n`, { mode: 0o755 });
    }
    this.env = { [variable]: this.#folder, PATH: [this.#folder, ...path].join(delimiter) };
  }

  /** Whether the test's own process is all that remains. */
  isClean(ownPid: number | undefined): boolean {
    return this.#pids().every((pid) => pid === ownPid) && this.#namespaces().length === 0;
  }

  /**
   * Kills the test's remaining processes. A namespace stays, since its name may have a new owner.
   *
   * @param graceMs how long processes may take to exit by themselves
   * @returns a line for each leak
   */
  async finish(graceMs: number): Promise<string[]> {
    const deadline = performance.now() + graceMs;
    let pids = this.#pids();
    while (pids.length > 0 && performance.now() < deadline) {
      await delay(pollMs);
      pids = this.#pids();
    }
    const processes = pids.map((pid) => {
      const command = readOrEmpty(`/proc/${pid}/cmdline`).replaceAll("\0", " ").trim();
      return `leaked process ${pid} (${command}): stop it in t.teardown`;
    });
    for (const pid of pids) kill(pid);
    const namespaces = this.#namespaces().map(
      (name) => `leaked network namespace: run \`ip netns del ${name}\`, now and in t.teardown`,
    );
    rmSync(this.#folder, { recursive: true, force: true });
    return [...processes, ...namespaces];
  }

  #namespaces(): string[] {
    const added = new Set(readOrEmpty(this.#namespaceLog).split("\n"));
    return [...added].filter((name) => name !== "" && existsSync(join("/run/netns", name)));
  }

  #pids(): number[] {
    if (process.platform !== "linux") return [];
    return readdirSync("/proc")
      .map(Number)
      .filter((pid) => pid > 1 && readOrEmpty(`/proc/${pid}/environ`).includes(`${variable}=${this.#folder}\0`));
  }
}

function readOrEmpty(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // It has just exited.
  }
}
