// Compares the supervisor's processes with those that the topology describes, and makes them match.
import { writeIfChanged, type HostProcess } from "@triarch/host-files";
import type { GroupState } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { isCrashLooping, stopOrder, type ManagedProcess, type ProcessSpec, type Supervisor } from "@triarch/supervisor";
import { isProxy, readinessFailures } from "../checks/proxy-health.ts";

type SupervisedGroup = ProcessSpec["group"];

export interface StartedProcess {
  readonly process: HostProcess;
  /** When it was added; restarts do not count. */
  readonly startedAtMs: number;
  readonly startedAtMonotonicMs: number;
}

export class ProcessGroups {
  readonly #platform: Platform;
  readonly #supervisor: Supervisor;
  readonly #wanted: () => readonly HostProcess[];
  readonly #started = new Map<string, StartedProcess>();
  /** The hosts whose pods have all been stopped since their kubelet last ran. */
  readonly withoutPods = new Set<string>();
  #writtenBundle: string | undefined;

  constructor(platform: Platform, supervisor: Supervisor, wanted: () => readonly HostProcess[]) {
    this.#platform = platform;
    this.#supervisor = supervisor;
    this.#wanted = wanted;
  }

  started(name: string): StartedProcess | undefined {
    return this.#started.get(name);
  }

  state(host: string, group: SupervisedGroup): GroupState {
    const wanted = this.#wantedOf(host, group);
    const children = this.#childrenOf(host, group);
    if (group === "apiserver" && children.some((child) => child.isHeld)) return "held";
    if (children.length === 0) return wanted.length > 0 ? "absent" : "empty";
    // The guard starts ahead of its group.
    if (children.every(({ spec }) => this.#supervisor.isLasting(spec.name))) return "absent";
    if (wanted.some((process) => !this.#isCurrent(process))) return "outdated";
    return children.some((child) => isCrashLooping(child.status)) ? "failing" : "running";
  }

  async run(host: string, group: SupervisedGroup): Promise<void> {
    if (group === "node") this.withoutPods.delete(host);
    const replacing = this.#wantedOf(host, group).filter((process) => !this.#isCurrent(process));
    // A full disk must not keep a server from starting. Each pass tries again.
    if (group === "apiserver") await this.updateBundle().catch(() => undefined);
    await Promise.all(this.#unwantedOf(host, group).map((name) => this.#remove(name)));
    await Promise.all(
      replacing.map(async (process) => {
        if (!this.#supervisor.isLasting(process.name)) await this.#remove(process.name);
        if (process.config !== undefined)
          await writeIfChanged(process.config.file, process.config.content, { platform: this.#platform });
        this.add(process);
      }),
    );
  }

  add(process: HostProcess): void {
    const { clock } = this.#platform;
    this.#started.set(process.name, { process, startedAtMs: clock.nowMs(), startedAtMonotonicMs: clock.monotonicMs() });
    this.#supervisor.add(process);
  }

  async stop(host: string, group: SupervisedGroup): Promise<void> {
    await Promise.all(this.#childrenOf(host, group).map((child) => this.#remove(child.spec.name)));
  }

  /** Stops the processes of hosts that are gone from the topology. */
  async prune(hosts: readonly string[]): Promise<void> {
    const wanted = new Set(this.#wanted().map(({ name }) => name));
    const left = [...this.#started.values()].filter(
      ({ process }) => !hosts.includes(process.host) && !wanted.has(process.name),
    );
    await Promise.all(left.map(({ process }) => this.#remove(process.name)));
  }

  /** Keeps the list of members in the configuration of running servers current, for their next restart. */
  async updateConfigs(): Promise<void> {
    for (const process of this.#wanted()) {
      if (process.config !== undefined && this.#isCurrent(process))
        await writeIfChanged(process.config.file, process.config.content, { platform: this.#platform });
    }
  }

  /** Keeps the description of what backups carry current. */
  async updateBundle(): Promise<void> {
    const bundle = this.#wanted().find((process) => process.bundle !== undefined)?.bundle;
    if (bundle === undefined || bundle.content === this.#writtenBundle) return;
    await writeIfChanged(bundle.file, bundle.content, { platform: this.#platform });
    this.#writtenBundle = bundle.content;
  }

  /** Undefined unless the process keeps exiting. */
  crashLoopOf(name: string): string | undefined {
    const status = this.#supervisor.processes.get(name)?.status;
    if (status === undefined || !isCrashLooping(status)) return undefined;
    return `${name} keeps exiting (${status.lastExit}); see ${status.logFile}`;
  }

  /** One line for each process that keeps exiting, and for each check that a kube-proxy fails. */
  async problems(host: string): Promise<readonly string[]> {
    const children = stopOrder.flatMap((group) => this.#childrenOf(host, group));
    const failing = children.flatMap(({ spec }) => this.crashLoopOf(spec.name) ?? []);
    const proxies = children.filter(({ spec, status }) => isProxy(spec) && status.state === "running");
    const checks = await Promise.all(proxies.map((options) => failedChecks(this.#platform, options)));
    return [...failing, ...checks.flat()];
  }

  #wantedOf(host: string, group: SupervisedGroup): readonly HostProcess[] {
    return this.#wanted().filter((process) => process.host === host && process.group === group);
  }

  /** A setting that is turned off takes its process away. */
  #unwantedOf(host: string, group: SupervisedGroup): readonly string[] {
    const wanted = new Set(this.#wanted().map(({ name }) => name));
    const started = this.#childrenOf(host, group).map(({ spec }) => spec.name);
    return group === "node" ? started.filter((name) => !wanted.has(name)) : [];
  }

  #childrenOf(host: string, group: SupervisedGroup): readonly ManagedProcess[] {
    const wanted = this.#wantedOf(host, group).map(({ name }) => name);
    return [...this.#started.values()]
      .filter(({ process }) => process.group === group && (process.host === host || wanted.includes(process.name)))
      .flatMap(({ process }) => this.#supervisor.processes.get(process.name) ?? []);
  }

  #isCurrent({ name, fingerprint }: HostProcess): boolean {
    return this.#started.get(name)?.process.fingerprint === fingerprint;
  }

  async #remove(name: string): Promise<void> {
    await this.#supervisor.remove(name);
    this.#started.delete(name);
  }
}

/** A component that does not respond is left to the liveness probe. */
async function failedChecks(
  platform: Platform,
  { socketPath, spec, logFile }: ManagedProcess,
): Promise<readonly string[]> {
  const failures = (await readinessFailures(platform, socketPath)) ?? [];
  return failures.map(({ name, problem }) => `${spec.name} fails its ${name} check: ${problem}; see ${logFile}`);
}
