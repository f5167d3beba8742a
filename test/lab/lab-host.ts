// A machine of the lab as the reader of the manual has it: a root shell, the package, systemd and the default paths.
import { mkdir, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import type { SystemdMachine } from "@triarch/lab";
import { runCommand, tryCommand, type CommandResult } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import type { StatusJson } from "../support/cluster.ts";

export const dataDir = "/var/lib/triarch";

/** For a shell script. */
export function quoted(words: readonly string[]): string {
  return words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(" ");
}

export class LabHost {
  readonly machine: SystemdMachine;
  readonly name: string;
  readonly address: string;

  constructor(machine: SystemdMachine) {
    this.machine = machine;
    this.name = machine.name;
    this.address = machine.address;
  }

  get url(): string {
    return `https://${this.address}:6443`;
  }

  /** @returns the script's standard output. @throws Error if a command fails */
  run(script: string, variables: Readonly<Record<string, string>> = {}): Promise<string> {
    return this.machine.run(script, { env: variables });
  }

  try(...args: string[]): Promise<CommandResult> {
    return this.machine.attempt(`triarch ${quoted(args)}`);
  }

  triarch(...args: string[]): Promise<string> {
    return this.run(`triarch ${quoted(args)}`);
  }

  kubectl(...args: string[]): Promise<string> {
    return this.run(`kubectl ${quoted(args)}`, { KUBECONFIG: `${dataDir}/kubeconfig` });
  }

  async status(): Promise<StatusJson> {
    return JSON.parse((await this.try("status", "-o", "json")).stdout) as StatusJson;
  }

  /** Puts a package of the outer machine into the home folder. */
  upload(file: string): Promise<void> {
    return this.machine.disk.add(file);
  }

  /** Either machine may be off. The target is replaced. */
  async copyTo(path: string, other: LabHost, target = path): Promise<void> {
    // Merging replaces a backup's segments. `cp` fails if it meets that, so a copy that succeeds is of one moment.
    const script = 'for attempt in 1 2 3; do rm -rf "$1"; cp -aT "$0" "$1" && exit; done';
    await runCommand("sh", ["-c", script, this.machine.disk.path(path), other.machine.disk.path(target)], { platform });
  }

  /** The machine must have the package's dependencies. */
  async install(deb: string): Promise<void> {
    await this.upload(deb);
    await this.run('dpkg --install "$DEB"; rm "$DEB"', { DEB: basename(deb) });
  }

  /** Kills triarch's processes, and keeps systemd from starting them again. Containers stay. */
  async crash(): Promise<void> {
    // Without its script, the guard cannot restart before the stop, and so cannot withdraw its commitment.
    await this.run("rm -rf /run/triarch-units");
    // It fails for a unit that has no process.
    await this.run("systemctl kill --signal=KILL 'triarch-*' || true; systemctl stop 'triarch-*'");
  }

  /** A machine that never started triarch has no logs, and one that is off prints no journal. */
  async saveLogs(folder: string, from = dataDir): Promise<void> {
    await mkdir(folder, { recursive: true });
    const source = this.machine.disk.path(from);
    await tryCommand("cp", ["-r", `${source}/logs/.`, `${source}/host.json`, folder], { platform });
    await this.machine.cgroup.thaw();
    const { stdout } = await this.machine.attempt("journalctl --no-pager --output=short-iso-precise");
    await writeFile(join(folder, "journal.log"), stdout);
  }
}
