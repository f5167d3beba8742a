// A systemd unit that exists only while it runs. The command of such a unit cannot change, so it runs a script: after a new
// script and SIGKILL, systemd completes a replacement even if the supervisor dies in the middle of it.
import { join } from "node:path";
import { hostNames, readCommand, runCommand } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { ProcessSpec } from "../processes/process-spec.ts";

export interface UnitSpec {
  readonly name: string;
  /** As in a unit file, such as `After=network.target`. */
  readonly properties: readonly string[];
}

/** In memory, so a full disk does not affect it. */
const scriptFolder = hostNames.unitScripts;
const commandTimeoutMs = 20_000;
/** After 20 starts within 10 s the unit ends. A supervisor reports that, and creates it again after a back-off. */
const restartProperties = ["Restart=on-failure", "RestartSec=100ms", "StartLimitIntervalSec=10", "StartLimitBurst=20"];

/** Each method that calls systemd throws a `CommandError` if that fails. */
export class TransientUnit {
  readonly #platform: Platform;
  readonly #name: string;
  readonly #script: string;

  constructor(platform: Platform, name: string) {
    this.#platform = platform;
    this.#name = name;
    this.#script = join(scriptFolder, `${name}.sh`);
  }

  get hasCommand(): boolean {
    return this.#platform.files.existsSync(this.#script);
  }

  /** Between two runs, it exists and has no pid. */
  async observe(): Promise<{ readonly exists: boolean; readonly pid: number | undefined }> {
    const output = await readCommand("systemctl", ["show", "--property=ActiveState,MainPID,Job", this.#name], {
      timeoutMs: commandTimeoutMs,
      platform: this.#platform,
    });
    return {
      exists: !/^ActiveState=(inactive|failed)$/m.test(output) || /^Job=[1-9]/m.test(output),
      pid: Number(/^MainPID=(\d+)$/m.exec(output)?.[1]) || undefined,
    };
  }

  /** For its later runs. Output goes to the journal if `logFile` cannot be opened. */
  setCommand({ command, env }: ProcessSpec, logFile: string): void {
    const { files, process } = this.#platform;
    const inherited = { PATH: process.env["PATH"], NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"] };
    const lines = [
      "umask 077",
      ...Object.entries({ ...inherited, ...env }).flatMap(([name, value]) =>
        value === undefined ? [] : [`export ${quote(`${name}=${value}`)}`],
      ),
      `true >>${quote(logFile)} && exec >>${quote(logFile)} 2>&1`,
      `exec ${command.map(quote).join(" ")}\n`,
    ];
    files.mkdirSync(scriptFolder, { recursive: true, mode: 0o700 });
    files.writeFileSync(`${this.#script}.new`, lines.join("\n"), { mode: 0o600 });
    files.renameSync(`${this.#script}.new`, this.#script);
  }

  /** The current run becomes the last. */
  removeCommand(): void {
    this.#platform.files.rmSync(this.#script, { force: true });
  }

  async create(properties: UnitSpec["properties"]): Promise<void> {
    const flags = [...restartProperties, ...properties].map((property) => `--property=${property}`);
    // Without its script the run succeeds, which ends the unit.
    const command = ["/bin/sh", "-c", `test ! -e ${quote(this.#script)} || . ${quote(this.#script)}`];
    await this.#run("systemd-run", `--unit=${this.#name}`, "--collect", "--quiet", ...flags, ...command);
  }

  async remove(): Promise<void> {
    try {
      // Otherwise the job could wait for the stop of the caller's own unit.
      await this.#run("systemctl", "stop", "--job-mode=ignore-dependencies", this.#name);
    } catch (error) {
      if ((await this.observe()).exists) throw error;
    }
  }

  #run(program: string, ...args: string[]): Promise<string> {
    return runCommand(program, args, { timeoutMs: commandTimeoutMs, platform: this.#platform });
  }
}

function quote(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}
