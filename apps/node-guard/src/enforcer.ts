// Makes the node do what the protocol says: it writes the kubelet's permit, suspends or kills the pods of a lapsed lease, and
// feeds the watchdog. Its calls are synchronous, so that nothing can queue ahead of them, and use only /proc, /sys,
// /dev and tmpfs, so that no disk can hold them up.
import { messageOf, type Timer } from "@triarch/base";
import { GuardProtocol, guardTiming, type Duty, type MachineFacts, type Permit } from "@triarch/failover";
import { bootIdOf, signalPodProcesses } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { GuardFiles } from "./guard-files.ts";
import { Watchdog } from "./watchdog.ts";

export interface EnforcerOptions {
  readonly nodeName: string;
  readonly leaseMs: number;
  readonly stateDir: string;
  readonly watchdogDevice: string | undefined;
  readonly logger: Logger;
}

const tickMs = 500;
/** While renewals come, they do the work of the ticks. */
const relaxedTickMs = guardTiming.renewMs + tickMs;
/** The watchdog is disarmed only after the killed processes have exited. */
const exitPolls = { countMax: 50, pauseMs: 100 };
const announcements: Readonly<Record<Duty, string>> = {
  none: "the lease is renewed; the fenced pods may run again",
  suspend: "the lease ran out while the guard was restarting; suspending the fenced pods",
  kill: "the lease has run out; stopping the fenced pods",
};

export class Enforcer implements AsyncDisposable {
  readonly #platform: Platform;
  readonly #logger: Logger;
  readonly #files: GuardFiles;
  readonly #protocol: GuardProtocol;
  readonly #watchdog: Watchdog | undefined;
  readonly #suspended = new Set<string>();
  #timer: Timer | undefined;
  #standing: Permit["standing"] | undefined;
  #duty: Duty = "none";
  #killedAtMs: number | undefined;
  #signalledAtMs = -Infinity;
  /** Processes that still run although they have been signalled. */
  #survivors = 0;
  #obstacle: string | undefined;

  constructor(platform: Platform, { nodeName, leaseMs, stateDir, watchdogDevice: device, logger }: EnforcerOptions) {
    this.#platform = platform;
    this.#logger = logger;
    this.#files = new GuardFiles(platform, stateDir, logger);
    const bootId = bootIdOf(platform);
    const { permit, memory } = this.#files.inherited();
    const newId = (): string => platform.random.bytes(6).toString("hex");
    this.#protocol = new GuardProtocol({ node: nodeName, leaseMs, bootId, nowMs: this.nowMs, newId, permit, memory });
    this.#killedAtMs = permit?.killedAtMs;
    if (this.#protocol.duty === "kill") this.#duty = "kill";
    const mayBeArmed = permit?.bootId === bootId && ["committed", "lapsed"].includes(permit.standing);
    this.#watchdog = device === undefined ? undefined : new Watchdog(platform, { device, mayBeArmed });
    this.use(() => undefined);
  }

  /** The machine's uptime, which goes on while it is suspended, and which the kubelet reads too. */
  get nowMs(): number {
    return Math.round(this.#platform.os.uptime() * 1_000);
  }

  get facts(): Omit<MachineFacts, "port"> {
    // A guard that hangs just before the lease runs out leaves the rest to the watchdog.
    const stopMs = guardTiming.stopMs + (this.#watchdog?.timeoutMs ?? 0);
    return {
      stopMs,
      kept: this.#files.podsThatAre("kept"),
      fenced: this.#files.podsThatAre("fenced"),
      local: this.#files.localPods,
      obstacle: this.#obstacle,
    };
  }

  get hasSurvivors(): boolean {
    return this.#survivors > 0;
  }

  /** Every use of the protocol sees it at the present time, and has taken effect when this returns. */
  use<T>(step: (protocol: GuardProtocol) => T): T {
    this.#protocol.tick(this.nowMs);
    if (this.#protocol.duty !== this.#duty) this.#apply();
    const result = step(this.#protocol);
    this.#apply();
    this.#scheduleTick();
    return result;
  }

  /** @throws Error if the kubelet cannot be told of the present permit */
  writePermit(): void {
    this.#files.writePermit({ ...this.#protocol.permit, killedAtMs: this.#killedAtMs });
  }

  /** For the next guard of this boot. The disk follows. */
  saveMemory(): void {
    this.#files.writeMemory(this.#protocol.memory);
  }

  /** Whether the memory that was saved last has reached the disk, for which it waits at most a second. */
  isMemoryDurable(): Promise<boolean> {
    return this.#files.copies.hasMemory();
  }

  /** @returns how many of their processes were still running */
  signalFencedPods(signal: Parameters<typeof signalPodProcesses>[2]): number {
    return signalPodProcesses(this.#platform, this.#files.podsThatAre("fenced") ?? [], signal);
  }

  /** Kills the pods of a lease that is still in force, and waits for their exit. */
  async endLease(): Promise<void> {
    this.use((protocol) => protocol.endLease());
    for (let polls = 0; this.hasSurvivors && polls < exitPolls.countMax; polls++) {
      await this.#platform.timers.sleep(exitPolls.pauseMs);
      this.#apply();
    }
  }

  /** Nothing would enforce a lease after the exit. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.endLease();
    this.#timer?.cancel();
    await this.flush();
  }

  /** Gives the disk a second to catch up. */
  flush(): Promise<void> {
    return this.#files.copies.flush();
  }

  #scheduleTick(): void {
    const { standing, untilMs = Infinity } = this.#protocol.permit;
    const isRelaxed = standing !== "lapsed" && untilMs - this.nowMs > relaxedTickMs;
    this.#timer?.cancel();
    this.#timer = this.#platform.timers.after(isRelaxed ? relaxedTickMs : tickMs, () => this.use(() => undefined));
  }

  #apply(): void {
    const { standing } = this.#protocol.permit;
    this.#carryOut(this.#protocol.duty);
    if (standing !== this.#standing) this.#logger.info({ standing }, "the lease has changed");
    this.#standing = standing;
    const failures = [
      attempt("cannot write the kubelet's permit", () => this.writePermit()),
      // While a signalled process survives, the watchdog is not fed.
      attempt("cannot use the watchdog", () =>
        this.hasSurvivors ? undefined : this.#watchdog?.keep({ isArmed: standing === "committed" }),
      ),
    ];
    this.#obstacle = failures.find((failure) => failure !== undefined);
  }

  /** The signal is repeated, because a runtime may still be starting a container. */
  #carryOut(duty: Duty): void {
    const previous = this.#duty;
    this.#duty = duty;
    if (duty === "kill" && previous !== "kill") this.#killedAtMs = this.#platform.clock.nowMs();
    if (duty === "none") {
      this.#survivors = 0;
    } else if (duty !== previous || this.hasSurvivors || this.nowMs - this.#signalledAtMs >= tickMs / 2) {
      this.#signalledAtMs = this.nowMs;
      this.#survivors = this.signalFencedPods(duty === "kill" ? "SIGKILL" : "SIGSTOP");
    }
    this.#trackSuspended(duty);
    if (duty !== previous) this.#logger.warn({ pods: this.#files.podsThatAre("fenced") }, announcements[duty]);
  }

  /** An edit may take a suspended pod off the list. It is resumed even if the others have just been killed. */
  #trackSuspended(duty: Duty): void {
    if (duty === "suspend") {
      for (const uid of this.#files.podsThatAre("fenced") ?? []) this.#suspended.add(uid);
    } else {
      signalPodProcesses(this.#platform, [...this.#suspended], "SIGCONT");
      this.#suspended.clear();
    }
  }
}

/** @returns the failure, if there is one */
function attempt(what: string, run: () => void): string | undefined {
  try {
    run();
    return undefined;
  } catch (error) {
    return `${what}: ${messageOf(error)}`;
  }
}
