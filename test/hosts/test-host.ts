// A server or an agent of a test, driven only through the command line and kubectl.
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { clusterPaths } from "@triarch/host-files";
import type { CommandResult } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor";
import { findKubectl } from "../../tools/test/client-programs.ts";
import { forgetCluster, registerCluster, triarchProgram } from "../../tools/test/test-clusters.ts";
import { must, top, type StatusJson } from "../support/cluster.ts";
import { ResidentCommandLine } from "../support/command-line/resident.ts";
import { runProgram, startProgram, type BackgroundProgram } from "../support/command.ts";

export const patienceMs = 120_000;

export interface HostShape {
  readonly name: string;
  readonly address: string;
  /** The command prefix that enters the host's namespaces. */
  readonly enter?: readonly string[];
  /** Default: this checkout's command. */
  readonly program?: string | undefined;
}

export class TestHost {
  readonly name: string;
  readonly address: string;
  readonly folder: string;
  readonly dataDir: string;
  readonly #enter: readonly string[];
  #triarch: readonly string[];
  readonly #resident: ResidentCommandLine;
  #running: BackgroundProgram | undefined;

  private constructor({ name, address, enter = [], program = triarchProgram(top) }: HostShape, folder: string) {
    this.name = name;
    this.address = address;
    this.folder = folder;
    this.dataDir = join(folder, "data");
    this.#enter = [`TRIARCH_DATA_DIR=${this.dataDir}`, ...enter];
    this.#triarch = [process.execPath, program];
    this.#resident = new ResidentCommandLine(this.#enter, folder);
  }

  /** Makes the host's folder; starts nothing. */
  static async create(shape: HostShape): Promise<TestHost> {
    const host = new TestHost(shape, await mkdtemp(join(tmpdir(), `triarch-${shape.name}-`)));
    // The runner's cleanup runs outside the namespace, where it would remove the wrong iptables rules.
    if (shape.enter === undefined) await registerCluster(top, { dataDir: host.dataDir, folder: host.folder });
    return host;
  }

  get kubeconfig(): string {
    return join(this.dataDir, "kubeconfig");
  }

  /** The flags of a first start on a loopback address. */
  get onLoopback(): readonly string[] {
    return ["--name", this.name, "--bind-address", this.address, "--runtime", "hollow"];
  }

  /** Later commands use this checkout. */
  upgrade(): void {
    this.#triarch = [process.execPath, triarchProgram(top)];
  }

  run(...command: string[]): Promise<CommandResult> {
    return runProgram("env", [...this.#enter, ...command], { timeoutMs: patienceMs, cwd: this.folder });
  }

  try(...args: string[]): Promise<CommandResult> {
    const isOfCheckout = this.#triarch[1] === triarchProgram(top);
    if (isOfCheckout && this.#resident.accepts(args)) return this.#resident.run(args, patienceMs);
    return this.run(...this.#triarch, ...args);
  }

  runPatiently(...command: string[]): Promise<CommandResult> {
    return runProgram("env", [...this.#enter, ...command], { timeoutMs: 5 * patienceMs, cwd: this.folder });
  }

  /** For a command that waits for several hosts, such as `upgrade`. */
  tryPatiently(...args: string[]): Promise<CommandResult> {
    return this.runPatiently(...this.#triarch, ...args);
  }

  async triarch(...args: string[]): Promise<string> {
    return must(`${this.name}: triarch ${args.join(" ")}`, await this.try(...args)).trim();
  }

  async kubectl(...args: string[]): Promise<string> {
    const flags = ["--kubeconfig", this.kubeconfig, "--cache-dir", join(this.folder, "cache")];
    return must(
      `kubectl ${args.join(" ")}`,
      await this.run((await findKubectl(top)) ?? "kubectl", ...flags, ...args),
    ).trim();
  }

  async status(): Promise<StatusJson> {
    return JSON.parse((await this.try("status", "-o", "json")).stdout) as StatusJson;
  }

  /** Starts `triarch server` or `triarch agent` in the background. */
  launch(...args: string[]): BackgroundProgram {
    this.#running = startProgram("env", [...this.#enter, ...this.#triarch, ...args], { cwd: this.folder });
    return this.#running;
  }

  /** Launches and waits until the host is ready. */
  start(...args: string[]): Promise<void> {
    return this.launch(...args).waitForOutput(" is ready", patienceMs);
  }

  /** @returns the exit code after SIGTERM */
  async stop(): Promise<number | undefined> {
    this.#running?.signal("SIGTERM");
    return this.#running?.ended(patienceMs);
  }

  /** The supervisor first, then its children. */
  async pids(): Promise<readonly number[]> {
    const children = await new SupervisorClient(clusterPaths(this.dataDir), { platform }).liveProcesses();
    return children.map(({ pid }) => pid);
  }

  /** Kills every triarch process of the host. */
  async crash(): Promise<void> {
    for (const pid of await this.pids()) {
      try {
        process.kill(pid, "SIGKILL");
      } catch {
        // It has just exited.
      }
    }
    await this.stop();
  }

  /** Removes processes, containers and data. It may be repeated. */
  async destroy(): Promise<void> {
    await this.crash();
    this.#resident.close();
    if (await this.#mayHaveContainers()) await this.try("down", "--data-dir", this.dataDir);
    await rm(this.folder, { recursive: true, force: true });
    await forgetCluster(top, this.dataDir);
  }

  /** A hollow host leaves nothing but its processes and its folder. */
  async #mayHaveContainers(): Promise<boolean> {
    const spec = await readFile(join(this.dataDir, "host.json"), "utf8").catch(() => undefined);
    return spec !== undefined && !/"runtime": *"hollow"/.test(spec);
  }
}
