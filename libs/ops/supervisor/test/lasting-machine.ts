// A simulated machine with a lasting program, and as much of systemd as a transient unit needs.
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Platform } from "@triarch/platform";
import { sentenceLogger, serveLiveness } from "@triarch/telemetry";
import { Computer, Lan, Simulation } from "@triarch/world";
import { LastingProcess, supervisorPaths, type ProcessSpec } from "../src/index.ts";

export const paths = supervisorPaths("/data");

export function specWith(flag: string): ProcessSpec {
  return { name: "guard", group: "node", command: ["guard", flag] };
}

export class LastingMachine {
  readonly computer: Computer;
  /** What the runs of the program have seen. */
  readonly events: string[] = [];
  readonly said: string[] = [];
  readonly #simulation = new Simulation(1);
  readonly #hasSystemd: boolean;
  readonly #pids: number[] = [];
  #unit: { pid: number } | undefined;

  constructor({ hasSystemd }: { readonly hasSystemd: boolean }) {
    this.#hasSystemd = hasSystemd;
    const stack = new Lan(this.#simulation).attach("192.0.2.11");
    const onCrash = (program: string, error: unknown) => void this.events.push(`${program}: ${String(error)}`);
    this.computer = new Computer({ simulation: this.#simulation, stack, name: "m1", onCrash });
    this.computer.programs
      .set("guard", { main: (platform) => this.#guard(platform) })
      .set("/bin/sh", { main: runScript })
      .set("systemctl", { main: (platform) => this.#systemctl(platform) })
      .set("systemd-run", { main: ({ process }) => this.#runUnit((this.#unit = { pid: 0 }), process.argv.slice(-1)) });
  }

  get livePids(): readonly number[] {
    return this.#pids.filter((pid) => {
      try {
        this.computer.kill(pid, 0);
        return true;
      } catch {
        return false;
      }
    });
  }

  /** Runs `act` in a process of its own, which then exits without cleaning up. */
  async supervise(
    act: (lasting: LastingProcess, platform: Platform) => Promise<unknown>,
    version = "1.0.0",
  ): Promise<void> {
    const unit = this.#hasSystemd ? { name: "guard.service", properties: [] } : undefined;
    const main = async (platform: Platform): Promise<void> => {
      for (const folder of [paths.run, paths.logs]) platform.files.mkdirSync(folder, { recursive: true });
      await act(
        new LastingProcess(platform, {
          name: "guard",
          paths,
          unit,
          logger: sentenceLogger((line) => this.said.push(line)),
        }),
        platform,
      );
      await platform.timers.sleep(2_000);
    };
    this.computer.programs.set("supervisor", { main, version });
    let hasExited = false;
    this.#start("supervisor", [], () => (hasExited = true));
    while (!hasExited) await nextTurn(this.#simulation.events.runNext());
  }

  async #guard(platform: Platform): Promise<void> {
    this.#pids.push(platform.process.pid);
    await platform.timers.sleep(500);
    this.events.push(`start ${platform.process.argv[1]}`);
    serveLiveness({ platform });
    await new Promise<void>((resolve) => platform.process.once("SIGTERM", resolve));
    this.events.push("SIGTERM");
  }

  #systemctl({ process }: Platform): void {
    if (process.argv[1] === "stop") this.#unit = undefined;
    else process.stdout.write(`ActiveState=${this.#unit ? "active" : "inactive"}\nMainPID=${this.#unit?.pid ?? 0}\n`);
  }

  #runUnit(unit: { pid: number }, args: readonly string[]): void {
    if (this.#unit !== unit) return;
    unit.pid = this.#start("/bin/sh", args, (code) => {
      unit.pid = 0;
      if (code === 0) this.#unit = undefined;
      this.#simulation.events.add(100, () => this.#runUnit(unit, args));
    });
  }

  #start(file: string, args: readonly string[], onExit: (code: number | null) => void): number {
    return this.computer.start({ file, args, env: {}, stdout: () => undefined, stderr: () => undefined, onExit }).pid;
  }
}

function runScript({ files, process }: Platform): void {
  const [, file = ""] = /^test ! -e '(.*)' \|\| \. '\1'$/.exec(process.argv[1] ?? "") ?? [];
  if (!files.existsSync(file)) return;
  const script = files.readFileSync(file, "utf8");
  const variables = script.matchAll(/^export '(\w+)=(.*)'$/gm).map(([, name = "", value]) => [name, value] as const);
  const words = /^exec '(.*)'$/m.exec(script)?.[1]?.split("' '") ?? [];
  process.execve?.(words[0] ?? "", words, Object.fromEntries(variables));
}
