// What a machine of either back end can do: run commands, and lose and regain its network.
import type { ChildProcess } from "node:child_process";
import { tryCommand, type CommandOptions, type CommandResult } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { Links } from "./links.ts";
import type { Attachment } from "./networks.ts";

const commandTimeoutMs = 600_000;

export interface Identity {
  readonly name: string;
  readonly attachment: Attachment;
  /** Unique in the lab, even if a name or an address is used again. */
  readonly number: number;
}

export abstract class Machine {
  readonly name: string;
  /** The private one, if it has one. */
  readonly address: string;
  readonly publicAddress: string;
  abstract readonly isOn: boolean;
  /** The command prefix that runs a program as root. Variables may follow it. */
  abstract readonly enter: string[];
  protected readonly links: Links;
  protected isConnected = true;

  constructor({ name, attachment, number }: Identity) {
    this.name = name;
    this.address = attachment.address;
    this.publicAddress = attachment.publicAddress;
    this.links = new Links(attachment, number);
  }

  /** Runs a bash script, which stops at the first command that fails. */
  attempt(script: string, { env = {}, ...options }: Omit<CommandOptions, "cwd"> = {}): Promise<CommandResult> {
    const { timeoutMs = commandTimeoutMs } = options;
    const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
    // Killing nsenter would leave the script running.
    const shell = [
      "timeout",
      "--verbose",
      "--signal=KILL",
      `${timeoutMs / 1000}`,
      "bash",
      "-euo",
      "pipefail",
      "-c",
      script,
    ];
    return tryCommand("env", [...this.enter, ...variables, ...shell], {
      ...options,
      timeoutMs: 2 * timeoutMs,
      platform,
    });
  }

  /** @returns its standard output. @throws Error with both streams unless it exits with 0 */
  async run(script: string, options: Omit<CommandOptions, "cwd"> = {}): Promise<string> {
    const { exitCode, stdout, stderr } = await this.attempt(script, options);
    if (exitCode !== 0) throw new Error(`${this.name}: \`${script}\` exited with ${exitCode}:\n${stdout}${stderr}`);
    return stdout.trim();
  }

  /** All cables. With `keepsCarrier`, the fault is further away, and the machine does not notice it. */
  async unplug({ keepsCarrier = false } = {}): Promise<void> {
    this.isConnected = false;
    if (this.isOn) await this.links.disconnect({ keepsCarrier });
  }

  async plug(): Promise<void> {
    this.isConnected = true;
    if (this.isOn) await this.links.connect();
  }

  /** @param namespace a new network namespace of the machine, by its name or by a process id */
  protected async createLinks(namespace: string): Promise<void> {
    await this.links.create(namespace);
    if (this.isConnected) await this.links.connect();
  }
}

export function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null;
}
